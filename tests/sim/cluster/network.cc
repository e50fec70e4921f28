#include "tests/sim/cluster/network.h"

#include "tests/sim/cluster/machine.h"

namespace leveret::sim {

std::string Network::resolve(const std::string& host) const {
  const auto name = names_.find(host);
  if (name == names_.end()) return host;
  return clock_.now_ms() < name->second.from ? name->second.before : name->second.after;
}

Machine* Network::connect(const Packet& packet, std::deque<Machine>& machines) {
  const auto target = replication::Target::parse(packet.to);
  const auto address = config::PeerAddress::parse(target.address).value_or(config::PeerAddress());
  for (Machine& machine : machines) {
    if (packet.to == Machine::route(machine.name(), machine.address())) return &machine;
    // The standby finds its source at any port.
    if (target.node.empty() && address.host == machine.name()) return &machine;
    if (packet.to.starts_with('(') || target.node.empty() || machine.node() == nullptr ||
        packet.sender->node() == nullptr || machine.ip != resolve(address.host) ||
        machine.settings.nodes.at(machine.name()).port != address.port)
      continue;
    const replication::Admission admission = replication::admit(
        machine.node()->identity(), packet.sender->node()->identity().with_node(target.node));
    if (admission == replication::Admission::kAccepted) return &machine;
    ++refusals;
  }
  return nullptr;
}

void Network::deliver(std::deque<Machine>& machines) {
  while (!under_way_.empty() && under_way_.begin()->first <= clock_.now_ms()) {
    Packet packet = std::move(under_way_.extract(under_way_.begin()).mapped());
    Machine*& receiver = connections_[{packet.sender, packet.to}];
    if (receiver == nullptr) receiver = connect(packet, machines);
    if (receiver != nullptr) receiver->receive(std::move(packet));
  }
}

void Network::close_connections_of(const Machine& machine) {
  std::erase_if(connections_, [&machine](const auto& it) {
    return it.first.first == &machine || it.second == &machine;
  });
}

}  // namespace leveret::sim
