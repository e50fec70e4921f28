# A recipient list that its members cannot bypass: only the owner may read the router.
users:
  - {name: owner, password: owner, tags: [management]}
  - {name: member, password: member}
permissions:
  - {user: owner, configure: "", write: '^(offers|amq\.default|member\..*)$', read: '^(offers|refused)$'}
  - {user: member, configure: '^member\.', write: '^(amq\.default|member\..*)$', read: '^member\.'}
exchanges:
  - {name: offers, type: x-router, arguments: {x-control-queue: offers.control, alternate-exchange: refused}}
  - {name: refused, type: headers}
queues: [member.inbox, refused]
bindings:
  - {source: offers, destination: member.inbox, arguments: {x-rule: "body.tier = 'basic'"}}
  - {source: refused, destination: refused, arguments: {x-match: all-with-x, x-control-router: offers}}
