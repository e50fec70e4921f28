#include "exchange/content/json_body.h"

#include <algorithm>
#include <array>
#include <simdjson.h>
#include <span>
#include <utility>
#include <vector>

#include "protocol/base/large_scratch.h"

namespace leveret::exchange {

using config::rule::Field;
using config::rule::MemberVisitor;
using config::rule::Value;
using config::rule::WorkBudget;
namespace json = simdjson::ondemand;

class JsonBody::Reader {
 public:
  void open(std::string_view text) {
    const std::string_view fence = fence_for(text);
    size_ = text.size() + fence.size();
    if (padded_.size() < size_ + simdjson::SIMDJSON_PADDING) {
      padded_.resize(size_ + simdjson::SIMDJSON_PADDING);
      decoded_.resize(size_);
      LargeScratch::note(size_);
    }
    std::copy(fence.begin(), fence.end(), std::copy(text.begin(), text.end(), padded_.data()));
    // The padding is cleared, so that bytes of the previous text are not parsed as part of this
    // one.
    std::fill_n(padded_.data() + size_, simdjson::SIMDJSON_PADDING, ' ');
    has_escapes_ = text.find('\\') != std::string_view::npos;
    ++opened_;
    is_json_ = !fence.empty() && scan();
    has_error_ = !is_json_;
  }

  bool has_error() const { return has_error_; }
  bool is_large() const { return decoded_.size() > LargeScratch::kKeptBytes; }

  Value find(const Field& field, WorkBudget& budget) {
    if (!is_json_) return {};
    Known& known = known_[field.hash % known_.size()];
    if (known.opened != opened_ || known.name != field.name) {
      known = {opened_, field.name, walk(field)};
      budget.spend(std::exchange(work_, 0));
    }
    return known.value;
  }

  void find_each(const Field& field, WorkBudget& budget, config::rule::ElementStorage* values) {
    json::value root;
    if (is_json_ && restart()) {
      const std::uint32_t* first = document_.token();
      if (passes(document_.get_value().get(root))) {
        collect(root, field.path, {field, budget, values});
      } else {
        values->add(field, field.path.size(), {});
      }
      work_ += static_cast<std::uint64_t>(document_.token() - first) * kTokenWork;
    } else {
      values->add(field, field.path.size(), {});
    }
    budget.spend(std::exchange(work_, 0));
  }

  bool list_members(std::span<const Field::Step> path, WorkBudget& budget, MemberVisitor& visitor) {
    if (!is_json_ || !restart()) return true;
    const std::uint32_t* first = document_.token();
    show_members(path, visitor);
    work_ += static_cast<std::uint64_t>(document_.token() - first) * kTokenWork;
    budget.spend(std::exchange(work_, 0));
    return !needs_rescan_;
  }

 private:
  // Units of a WorkBudget.
  static constexpr std::uint64_t kWalkWork = 40;
  static constexpr std::uint64_t kTokenWork = 2;
  static constexpr std::uint64_t kMemberWork = 4;
  static constexpr std::uint64_t kDecodedByteWork = 2;
  static constexpr std::uint64_t kRescannedByteWork = 2;

  // A walk skips a long string in one step, so its cost is the tokens that it passes, not the
  // bytes.
  struct Document : json::document {
    const std::uint32_t* token() const { return iter.position(); }
  };

  struct Known {
    std::uint64_t opened = 0;
    std::string_view name;
    Value value;
  };

  // What find_each() was called with.
  struct Collection {
    const Field& field;
    WorkBudget& budget;
    config::rule::ElementStorage* values;
  };

  // If a text closes too few brackets, simdjson walks past its last token. This returns tokens to
  // append, at which every walk fails. The result is empty if the text is neither an object nor an
  // array.
  static std::string_view fence_for(std::string_view text) {
    constexpr std::string_view kSpace = " \t\r\n";
    const std::size_t first = text.find_first_not_of(kSpace);
    if (first == std::string_view::npos) return {};
    const char last = text[text.find_last_not_of(kSpace)];
    if (text[first] == '{' && last == '}') return "::{}";
    if (text[first] == '[' && last == ']') return "::[]";
    return {};
  }

  static Value syntax_error() { return Value::of_problem(config::rule::ReadProblem::kMalformed); }

  bool scan() {
    needs_rescan_ = false;
    return passes(parser_.iterate(padded_.data(), size_, padded_.size())
                      .get(static_cast<json::document&>(document_)));
  }

  bool passes(simdjson::error_code error) {
    if (error != simdjson::SUCCESS && error != simdjson::INCORRECT_TYPE)
      needs_rescan_ = has_error_ = true;
    return error == simdjson::SUCCESS;
  }

  // Goes back to the first token. Returns false if the text cannot be read.
  bool restart() {
    work_ += kWalkWork + (needs_rescan_ ? size_ * kRescannedByteWork : 0);
    if (needs_rescan_ && !scan()) return false;
    document_.rewind();
    return true;
  }

  // This is not inlined, so that the lookup of a cached value stays cheap.
  [[gnu::noinline]] Value walk(const Field& field) {
    if (!restart()) return syntax_error();
    const std::uint32_t* first = document_.token();
    const Value value = follow(field);
    work_ += static_cast<std::uint64_t>(document_.token() - first) * kTokenWork;
    return needs_rescan_ ? syntax_error() : value;
  }

  Value follow(const Field& field) {
    json::value at;
    if (!passes(document_.get_value().get(at))) return {};
    for (const Field::Step& step : field.path) {
      if (!take_step(step, &at)) return {};
    }
    return decode(at, field);
  }

  void show_members(std::span<const Field::Step> path, MemberVisitor& visitor) {
    static const Field kPlainField;
    json::value at;
    if (!passes(document_.get_value().get(at))) return;
    for (const Field::Step& step : path) {
      if (!take_step(step, &at)) return;
    }
    json::object object;
    if (!passes(at.get_object().get(object))) return;
    for (auto next : object) {
      if (!passes(next.error())) return;
      json::field& member = next.value_unsafe();
      std::string_view key(member.key().raw(), padded_.data() + size_);
      if (!has_escapes_) {
        key = key.substr(0, key.find('"'));
      } else if (passes(member.unescaped_key().get(key))) {
        work_ += key.size() * kDecodedByteWork;
      } else {
        return;
      }
      if (Value* place = visitor.place_for(key)) *place = decode(member.value(), kPlainField);
      if (needs_rescan_ || visitor.missing() == 0) return;
    }
  }

  // Returns false if the walk must end, because of a syntax error or the budget.
  bool collect(json::value at, std::span<const Field::Step> path, const Collection& into) {
    into.values->enter(into.field, path.size());
    const auto add = [&](const Value& value) {
      into.values->add(into.field, path.size(), needs_rescan_ ? syntax_error() : value);
      return into.budget.spend(config::rule::kElementWork + std::exchange(work_, 0)) &&
             !needs_rescan_;
    };
    for (; !path.empty() && !std::holds_alternative<Field::Each>(path.front());
         path = path.subspan(1)) {
      if (!take_step(path.front(), &at)) return add({});
    }
    if (path.empty()) return add(decode(at, into.field));
    json::json_type type{};
    if (!passes(at.type().get(type))) return add({});
    if (type != json::json_type::array) {
      return std::get<Field::Each>(path.front()).or_self ? collect(at, path.subspan(1), into)
                                                         : add({});
    }
    json::array array;
    if (!passes(at.get_array().get(array))) return add({});
    for (auto next : array) {
      if (!passes(next.error())) return add({});
      work_ += kMemberWork;
      if (!collect(next.value_unsafe(), path.subspan(1), into)) return false;
    }
    return true;
  }

  // Returns false for [*], which leads to no single value.
  bool take_step(const Field::Step& step, json::value* at) {
    if (const auto* name = std::get_if<std::string>(&step)) return enter(*name, at);
    const auto* index = std::get_if<std::size_t>(&step);
    return index != nullptr && enter(*index, at);
  }

  bool enter(const std::string& name, json::value* at) {
    json::object object;
    if (!passes(at->get_object().get(object))) return false;
    const bool verbatim = !has_escapes_ && name.find('"') == std::string::npos;
    for (auto next : object) {
      if (!passes(next.error())) return false;
      json::field& member = next.value_unsafe();
      work_ += kMemberWork + name.size() / 16;
      std::string_view key;
      if (verbatim) {
        const std::string_view rest(member.key().raw(), padded_.data() + size_);
        if (rest.size() <= name.size() || rest[name.size()] != '"') continue;
        key = rest.substr(0, name.size());
      } else if (passes(member.unescaped_key().get(key))) {
        work_ += kMemberWork + key.size() * kDecodedByteWork;
      } else {
        return false;
      }
      if (key != name) continue;
      *at = member.value();
      return true;
    }
    return false;
  }

  bool enter(std::size_t index, json::value* at) {
    json::array array;
    if (!passes(at->get_array().get(array))) return false;
    for (auto next : array) {
      if (!passes(next.error())) return false;
      work_ += kMemberWork;
      if (index-- > 0) continue;
      *at = next.value_unsafe();
      return true;
    }
    return false;
  }

  Value count_elements(json::value at) {
    json::array array;
    if (!passes(at.get_array().get(array))) return {};
    std::int64_t size = 0;
    for (auto next : array) {
      if (!passes(next.error())) return {};
      work_ += kMemberWork;
      ++size;
    }
    return Value::of_array(size);
  }

  Value decode(json::value at, const Field& field) {
    json::json_type type{};
    if (!passes(at.type().get(type))) return {};
    if (type == json::json_type::array && field.counts_elements) return count_elements(at);
    if (type == json::json_type::object || type == json::json_type::array) {
      return {Value::Kind::kOpaque};
    }
    const std::string_view token = at.raw_json_token();
    const std::size_t bytes = token.size();
    if (type == json::json_type::string) {
      work_ += has_escapes_ ? bytes : bytes / 4;
      return decode_text(at);
    }
    work_ += bytes * kDecodedByteWork;
    if (std::int64_t whole = 0; at.get(whole) == simdjson::SUCCESS) return Value::of_integer(whole);
    const std::string_view word = token.substr(0, token.find_first_of(" \t\r\n"));
    if (double real = 0; at.get(real) == simdjson::SUCCESS) {
      const Value exact = Value::of_real(real).is_wide() ? Value::of_digits(word) : Value();
      return exact.is_number() ? exact : Value::of_real(real);
    }
    if (bool truth = false; at.get(truth) == simdjson::SUCCESS) return Value::of_boolean(truth);
    if (word == "null") return Value::of_null();
    has_error_ = true;
    return syntax_error();
  }

  // simdjson overwrites its decoded strings after a rewind, so they are copied. Decoding never
  // makes a string longer, so each copy fits at the offset that the string has in the text.
  Value decode_text(json::value at) {
    char* place = decoded_.data() + (at.raw_json_token().data() - padded_.data());
    std::string_view text;
    if (!passes(at.get(text))) return {};
    return Value::of_text({place, text.copy(place, text.size())});
  }

  json::parser parser_;
  Document document_;
  std::vector<char> padded_;
  std::vector<char> decoded_;
  std::size_t size_ = 0;
  bool has_escapes_ = false;
  bool is_json_ = false;
  bool has_error_ = false;
  bool needs_rescan_ = false;  // After a syntax error the document cannot be rewound.
  std::uint64_t opened_ = 0;
  std::uint64_t work_ = 0;  // Work that has not been charged to the budget yet.
  std::array<Known, 1024> known_{};
};

JsonBody::JsonBody() = default;
JsonBody::~JsonBody() = default;

void JsonBody::open(std::string_view text, WorkBudget& budget) {
  if (!reader_) reader_ = std::make_unique<Reader>();
  if (!budget.spend(text.size())) text = {};
  // Programs on Windows write a byte order mark.
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  // Programs in C send the end of their string, or the rest of their buffer.
  while (text.ends_with('\0')) text.remove_suffix(1);
  reader_->open(text);
}

void JsonBody::shrink() {
  if (reader_ && reader_->is_large()) reader_.reset();
}

bool JsonBody::has_error() const {
  return reader_->has_error();
}

Value JsonBody::find(const Field& field, WorkBudget& budget) {
  return reader_->find(field, budget);
}

void JsonBody::find_each(const Field& field, WorkBudget& budget,
                         config::rule::ElementStorage* values) {
  reader_->find_each(field, budget, values);
}

bool JsonBody::list_members(const Field& field, std::size_t steps, WorkBudget& budget,
                            MemberVisitor& visitor) {
  return reader_->list_members(std::span(field.path).first(steps), budget, visitor);
}

}  // namespace leveret::exchange
