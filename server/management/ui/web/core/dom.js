// Elements are only ever built from nodes and text, never from markup, so no name or body can become script.

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes those that begin with "on" are handlers
 * @param {Content[]} children
 */
function furnish(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Reflect.set(element, name, value);
    else if (value !== false && value != null) element.setAttribute(name, value === true ? '' : String(value));
  }
  // The text of an input is sent back to the broker, so it must stay unchanged.
  element.append(...nodesOf(children, element.tagName === 'TEXTAREA' ? String : escapeBidiControls));
  return element;
}

/**
 * A client could use these characters in a name to reverse the text and the numbers that follow it.
 * @param {string} text
 */
const escapeBidiControls = (text) =>
  text.replace(/[\u202a-\u202e\u2066-\u2069]/g, (control) => `\\u${control.charCodeAt(0).toString(16)}`);

/**
 * @param {Content} content
 * @returns {Node[]}
 */
function nodesOf(content, escape = escapeBidiControls) {
  if (Array.isArray(content)) return content.flatMap((item) => nodesOf(item, escape));
  if (content == null || content === false || content === '') return [];
  return [content instanceof Node ? content : document.createTextNode(escape(String(content)))];
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {Content[]} children
 */
export const h = (tag, attributes = {}, ...children) => furnish(document.createElement(tag), attributes, children);

/**
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {Content[]} children
 */
export const svg = (tag, attributes = {}, ...children) =>
  furnish(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

/**
 * @param {Element} parent
 * @param {Content} content
 */
export const fill = (parent, content) => parent.replaceChildren(...nodesOf(content));

/**
 * As fill(), but what is alike stays, and with it focus, selected text and a screen reader's place.
 * @param {Element} parent
 * @param {Content} content
 */
export function patch(parent, content) {
  const wanted = nodesOf(content);
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
  wanted.forEach((fresh, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(fresh);
    else if (old.nodeName !== fresh.nodeName) old.replaceWith(fresh);
    else if (old instanceof Element && fresh instanceof Element) patchElement(old, fresh);
    else if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  });
}

/**
 * @param {Element} old
 * @param {Element} fresh
 */
function patchElement(old, fresh) {
  for (const name of old.getAttributeNames())
    if (name !== 'open' && !fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  Reflect.set(old, 'onclick', Reflect.get(fresh, 'onclick'));
  patch(old, [...fresh.childNodes]);
}

let lastId = 0;
export const newId = () => `e${++lastId}`;

/**
 * Runs the work when the calls have paused. It is told whether it still is the latest.
 * @param {(isLatest: () => boolean) => unknown} work
 */
export function debounced(work) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    const mine = (timer = setTimeout(() => work(() => mine === timer), 150));
  };
}
