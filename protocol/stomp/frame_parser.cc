#include "protocol/stomp/frame_parser.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/base/words.h"

namespace leveret::protocol::stomp {
namespace {

constexpr auto kClientCommands = std::to_array<std::pair<std::string_view, Command>>({
    {"SEND", Command::kSend},
    {"ACK", Command::kAck},
    {"NACK", Command::kNack},
    {"SUBSCRIBE", Command::kSubscribe},
    {"UNSUBSCRIBE", Command::kUnsubscribe},
    {"BEGIN", Command::kBegin},
    {"COMMIT", Command::kCommit},
    {"ABORT", Command::kAbort},
    {"CONNECT", Command::kConnect},
    {"STOMP", Command::kConnect},
    {"DISCONNECT", Command::kDisconnect},
});

std::string_view without_return(std::string_view line) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

}  // namespace

std::string_view skip_padding(std::string_view input) {
  constexpr std::string_view kPadding("\r\n\0", 3);
  return input.substr(std::min(input.find_first_not_of(kPadding), input.size()));
}

FrameParser::Result FrameParser::parse(std::string_view input, Version version,
                                       std::size_t bytes_max) {
  frame_.headers.clear();
  const bool head_is_new = head_bytes_ == 0;
  if (head_is_new) {
    if (const Status head = find_head(input, bytes_max); head != Status::kComplete) return {head};
    if (!read_head(input.substr(0, head_bytes_), version)) return {Status::kInvalid};
  }
  const Status end = find_end(input, bytes_max);
  if (end == Status::kIncomplete) return {end};
  // The caller may have moved the input since the head was read.
  if (!head_is_new) read_head(input.substr(0, head_bytes_), version);
  if (end == Status::kInvalid) return {end};
  frame_.body = input.substr(head_bytes_, searched_ - head_bytes_);
  line_start_ = head_bytes_ = 0;
  return {Status::kComplete, std::exchange(searched_, 0) + 1};
}

FrameParser::Status FrameParser::find_head(std::string_view input, std::size_t bytes_max) {
  const std::size_t head_max = std::min(bytes_max, kHeadBytesMax);
  input = input.substr(0, head_max);
  while (searched_ < input.size()) {
    const std::size_t line_end = std::min(input.find('\n', searched_), input.size());
    if (input.substr(searched_, line_end - searched_).find('\0') != input.npos) {
      return refuse("Invalid frame",
                    "The frame has a NUL byte before the empty line that ends its headers.");
    }
    searched_ = line_end;
    if (line_end == input.size()) break;
    const std::string_view line = without_return(input.substr(line_start_, line_end - line_start_));
    if (line_start_ == 0 && !read_command(line)) return Status::kInvalid;
    line_start_ = ++searched_;
    if (!line.empty()) continue;
    head_bytes_ = searched_;
    return Status::kComplete;
  }
  if (searched_ < head_max) return Status::kIncomplete;
  if (head_max == bytes_max) return refuse_size(bytes_max);
  return refuse("Frame too large",
                "The headers of a frame may take " + std::to_string(head_max) + " bytes at most.");
}

bool FrameParser::read_command(std::string_view line) {
  for (const auto& [name, command] : kClientCommands) {
    if (line != name) continue;
    frame_.command = command;
    return true;
  }
  refuse("Bad command", in_quotes(line) + " is not a command that a STOMP client can send.");
  frame_.command = Command::kUnknown;
  return passes_unknown_commands_;
}

bool FrameParser::read_head(std::string_view head, Version version) {
  const auto [first_line, header_lines] = split_at(head, '\n');
  // Before STOMP 1.2, a carriage return is part of the value. But a client that puts one behind
  // the command ends all of its lines in that way.
  const bool strips_returns = version == Version::k12 || first_line.ends_with('\r');
  // No version is agreed yet for these two frames. The specification exempts only CONNECT.
  Version escapes = version;
  if (frame_.command == Command::kConnect)
    escapes = first_line.starts_with("STOMP") ? Version::k12 : Version::k10;
  unescaped_.clear();
  // The views into this string must stay valid while it grows.
  if (head.find('\\') != head.npos) unescaped_.reserve(head.size());
  std::string_view rest = header_lines;
  for (std::size_t count = 0;; ++count) {
    const auto [line, following] = split_at(rest, '\n');
    if (without_return(line).empty()) break;
    if (count == kHeadersMax) {
      refuse("Frame too large",
             "A frame may have " + std::to_string(kHeadersMax) + " headers at most.");
      return false;
    }
    if (!read_header(strips_returns ? without_return(line) : line, escapes)) return false;
    rest = following;
  }
  // Some clients copy all headers of a message into their ACK. An unknown command may be a misspelt
  // SEND, whose body must not be read as frames.
  const bool has_body = frame_.command == Command::kSend || frame_.command == Command::kUnknown;
  const auto length = has_body ? frame_.find("content-length") : std::nullopt;
  content_length_ = length ? header_number(*length) : std::nullopt;
  if (!length || content_length_) return true;
  error_ = invalid_header("content-length", *length, "the number of bytes in the body");
  return false;
}

bool FrameParser::read_header(std::string_view line, Version escapes) {
  const std::size_t colon = line.find(':');
  // RabbitMQ accepts a header without a name. Nobody could read it, so it is left out.
  if (colon == 0) return true;
  if (colon == line.npos) {
    refuse("Invalid frame", "The line " + in_quotes(line) + " is not of the form name:value.");
    return false;
  }
  Header header{line.substr(0, colon), line.substr(colon + 1)};
  if (!unescape(&header.name, escapes) || !unescape(&header.value, escapes)) return false;
  if (!frame_.find(header.name)) frame_.headers.push_back(header);
  return true;
}

bool FrameParser::unescape(std::string_view* text, Version version) {
  if (version == Version::k10 || text->find('\\') == text->npos) return true;
  // The last one is new in STOMP 1.2, but RabbitMQ also accepts it in 1.1.
  constexpr std::string_view kLetters = "\\cnr";
  constexpr std::string_view kMeanings = "\\:\n\r";
  const std::size_t start = unescaped_.size();
  for (std::size_t i = 0; i < text->size(); ++i) {
    if ((*text)[i] != '\\') {
      unescaped_ += (*text)[i];
      continue;
    }
    ++i;
    const std::size_t known = i < text->size() ? kLetters.find((*text)[i]) : kLetters.npos;
    if (known == kLetters.npos) {
      refuse("Invalid frame", in_quotes(*text) +
                                  " has an unknown escape sequence. Write a backslash in a header "
                                  "as two backslashes.");
      return false;
    }
    unescaped_ += kMeanings[known];
  }
  *text = std::string_view(unescaped_).substr(start);
  return true;
}

// With kComplete, searched_ is the offset of the NUL.
FrameParser::Status FrameParser::find_end(std::string_view input, std::size_t bytes_max) {
  if (!content_length_) {
    input = input.substr(0, bytes_max);
    searched_ = std::min(input.find('\0', searched_), input.size());
    if (searched_ < input.size()) return Status::kComplete;
    return searched_ < bytes_max ? Status::kIncomplete : refuse_size(bytes_max);
  }
  if (*content_length_ >= bytes_max - head_bytes_) return refuse_size(bytes_max);
  searched_ = head_bytes_ + *content_length_;
  if (searched_ >= input.size()) return Status::kIncomplete;
  if (input[searched_] == '\0') return Status::kComplete;
  return refuse("Invalid frame", "No NUL byte follows the " + std::to_string(*content_length_) +
                                     " bytes that content-length announces. The header counts "
                                     "bytes, not characters.");
}

FrameParser::Status FrameParser::refuse(std::string message, std::string detail) {
  error_ = {std::move(message), std::move(detail)};
  return Status::kInvalid;
}

FrameParser::Status FrameParser::refuse_size(std::size_t bytes_max) {
  return refuse("Frame too large",
                "The frame exceeds the broker's limit of " + std::to_string(bytes_max) + " bytes.");
}

}  // namespace leveret::protocol::stomp
