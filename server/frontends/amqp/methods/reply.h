#pragma once

#include <string_view>

#include "protocol/erlang_text.h"
#include "protocol/methods.h"
#include "server/frontends/amqp/channel.h"
#include "server/frontends/amqp/session.h"

// Channel's templates that need the whole session.
namespace leveret::server {

template <typename Method>
void Channel::reply(const Method& method) {
  session_.loop().assert_home();
  session_.write(id_, method);
}

template <typename Method>
bool Channel::decode(std::string_view args, Method* method) {
  session_.loop().assert_home();
  const protocol::WireError error = protocol::decode(args, method);
  if (error == protocol::WireError::kNone) [[likely]] {
    return true;
  }
  fail_decode(protocol::decode_error(Method::class_id, Method::method_id, args, error));
  return false;
}

// A callback for an operation of the ClientContext whose only result is `ok`.
template <typename Ok>
Callback<ErrorResult> reply_or_fail(Channel& channel, bool nowait, Ok ok) {
  return [&channel, nowait, ok](const ErrorResult& error) {
    if (error) return channel.fail(*error);
    if (!nowait) channel.reply(ok);
  };
}

}  // namespace leveret::server
