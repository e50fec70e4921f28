data_dir: "/x/${HOME}/${NONE:-y}/$${NONE}"
users:
- {name: a, password_file: secret}
- {name: b, password: '${HOME}'}
