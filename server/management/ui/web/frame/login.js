// The login is a dialog, so that a form that is half filled in outlasts the end of a session.
import { request } from '../core/api.js';
import { session } from '../core/session.js';
import { t } from '../core/words.js';
import { forgetSignOn, leaveProvider, renewSignOn, signOnOffer } from './sign-on.js';
import { FieldError, textField } from '../parts/fields.js';
import { form, openDialog } from '../parts/forms.js';

/** @type {Promise<void> | undefined} */
let pending;

/** Resolves when somebody has logged in. */
export async function logIn() {
  if (!pending) await renewSignOn();
  return (pending ??= new Promise((resolve) => {
    const user = textField('user', { autocomplete: 'username', value: session.name });
    const password = textField(
      'password',
      { type: 'password', autocomplete: 'current-password', required: true },
      t('login.token'),
    );
    const dialog = openDialog(
      t('login.title'),
      form([user.node, password.node], t('login'), async () => {
        await request(
          'POST',
          'login',
          String(new URLSearchParams({ username: user.value, password: password.value })),
        ).catch((error) => {
          if (error.status !== 401) throw error;
          if (!error.needsLogin) throw new FieldError(user, t('login.no_tag'));
          throw new FieldError(password, t(user.value === 'guest' ? 'login.guest' : 'login.wrong'));
        });
        pending = undefined;
        forgetSignOn();
        dialog.close();
        resolve();
      }),
    );
    dialog.className = 'login';
    signOnOffer().then((offer) => dialog.append(offer));
    dialog.addEventListener('close', () => {
      if (pending) document.body.appendChild(dialog).showModal();
    });
  }));
}

export async function logOut() {
  forgetSignOn();
  const logout = await request('DELETE', 'login');
  sessionStorage.clear();
  if (logout.address) leaveProvider(logout);
  else location.reload();
}
