#pragma once

#include <cstdint>
#include <memory>

#include "server/frontends/amqp10/link.h"

// What a session knows of the kinds of links. The functions that make a link only construct it, and
// the views in `attach` end with the call. Link recovery and the receiver settle mode
// `second` are refused before Link::start().
namespace leveret::server::amqp10 {

// For a client that sends to a coordinator.
std::shared_ptr<Link> make_coordinator_link(Session& session, const wire::Attach& attach);
// For both roles. Null: the attach is not for the management node.
std::shared_ptr<Link> make_management_link(Session& session, const wire::Attach& attach);
// For a client that receives. Null: it does not ask to browse.
std::shared_ptr<Link> make_browser_link(Session& session, const wire::Attach& attach);
// For every other client that receives, even without a source.
std::shared_ptr<Link> make_consumer_link(Session& session, const wire::Attach& attach);
// For every other client that sends.
std::shared_ptr<Link> make_publisher_link(Session& session, const wire::Attach& attach);

// Applies the client's outcome to those entries of Session::consumers().unacked() whose tags are in
// this inclusive range, which may be huge. The kind kNone means settled without an outcome, and
// kReceived and kDeclared do not occur. An outcome with a txn_id is deferred. This may hold the
// input back.
void apply_outcome(Session& session, std::uint64_t first_tag, std::uint64_t last_tag,
                   const wire::Disposition& disposition);

}  // namespace leveret::server::amqp10
