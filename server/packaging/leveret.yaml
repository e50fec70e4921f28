# Configuration of the Leveret service. `systemctl reload leveret` has it read again.
#
# As it is, the broker serves programs on this machine, on port 5672, as user guest with password
# guest. Every setting is shown in @prefix@/share/doc/leveret/examples/leveret.example.yaml.

data_dir: /var/lib/leveret

# For clients on other machines, with passwords of your own. These users replace guest, and the
# management UI needs the administrator:
#
# listeners:
#   - {address: 0.0.0.0, port: 5672}
#   - {address: 0.0.0.0, port: 1883, protocol: mqtt}
#   - {address: 0.0.0.0, port: 61613, protocol: stomp}
# metrics:
#   listeners: [{address: 127.0.0.1}]  # this port has no login
# users:
#   - {name: admin, password: change-me, tags: [administrator]}
#   - {name: app, password: change-me-too}
# permissions:
#   - {user: admin, vhost: /, configure: ".*", write: ".*", read: ".*"}
#   - {user: app, vhost: /, configure: ".*", write: ".*", read: ".*"}
