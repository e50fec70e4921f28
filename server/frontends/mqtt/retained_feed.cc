#include "server/frontends/mqtt/retained_feed.h"

#include <algorithm>

#include "server/core/retained/retained_messages.h"
#include "server/core/retained/topic_scan.h"
#include "server/frontends/mqtt/mqtt_connection.h"

namespace leveret::server::mqtt {

MessageSeq RetainedFeed::add(const std::string& filter, const wire::SubscriptionOptions& options) {
  // Each SUBSCRIBE gets its messages. But searches must not pile up for a client that repeats its
  // filters faster than it reads, for example after each reconnect.
  constexpr std::size_t kRepeatsMax = 1000;
  erase_if(filter, [is_behind = searches_.size() >= kRepeatsMax](const Search& one) {
    return one.cursor.empty() && (one.is_restored || is_behind);
  });
  if (!adding_) {
    const SessionQueue session = connection_.subscriptions().session_queue();
    adding_ = std::make_shared<Moment>(
        Moment{{session ? session.last_seq() : MessageSeq(), connection_.loop().now()},
               retained_of(connection_.loop()).last_change()});
  }
  const std::uint64_t number = ++last_number_;
  save(number, insert(number, {filter, options, adding_}));
  return MessageSeq(adding_->position.after.value + 1);
}

void RetainedFeed::start(std::function<void()> then) {
  const std::shared_ptr<Moment> moment = std::exchange(adding_, nullptr);
  ++starting_;
  // The sooner the search runs, the fewer values are replaced before it finds them.
  read();
  connection_.hold_input(Pause::kRetained);
  const auto finish = [this, moment, then = std::move(then)] {
    connection_.release_input(Pause::kRetained);
    --starting_;
    moment->is_started = true;
    connection_.touch_output();
    then();
  };
  const auto store = [this, finish] {
    connection_.ledger() == nullptr ? finish() : when_session_stored(connection_, finish);
  };
  retained::WriterOrder& order = retained_of(connection_.loop()).order();
  if (!order.has_messages_under_way()) return store();
  order.fence(connection_.if_open([this, moment, store] {
    find_late_messages(*moment);
    store();
  }));
}

void RetainedFeed::find_late_messages(Moment& moment) const {
  const auto note = [&moment](MessageSeq seq, const queue::Message& message) {
    if (seq > moment.position.after && envelope_of(message).retain)
      moment.late.insert(hash_of_image(message));
  };
  const queue::Ring<Delivery>& waiting = connection_.outbound().waiting();
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    if (waiting[i].group == 0) note(waiting[i].seq, *waiting[i].message);
  }
  if (const SessionQueue session = connection_.subscriptions().session_queue()) {
    for (const queue::Entry& entry : session.ready_after(moment.position.after))
      note(entry.seq, *entry.message);
  }
}

void RetainedFeed::remove(const std::string& filter) {
  erase_if(filter, [](const Search&) { return true; });
}

void RetainedFeed::erase_if(std::string_view filter,
                            const std::function<bool(const Search&)>& condition) {
  auto at = by_filter_.lower_bound({filter, 0});
  while (at != by_filter_.end() && at->first == filter) {
    const std::uint64_t number = (at++)->second;
    if (condition(searches_.at(number))) erase(number);
  }
}

RetainedFeed::Search& RetainedFeed::insert(std::uint64_t number, Search search) {
  Search& added = searches_.emplace(number, std::move(search)).first->second;
  by_filter_.emplace(added.filter, number);
  return added;
}

void RetainedFeed::erase(std::uint64_t number) {
  const auto search = searches_.extract(number);
  if (search.empty()) return;
  by_filter_.erase({search.mapped().filter, number});
  if (Ledger* ledger = connection_.ledger()) ledger->remove(search.mapped().marker);
  found_.remove_if([number](const Found& one) { return one.search == number; });
}

// This format is stored.
void RetainedFeed::save(std::uint64_t number, Search& search) {
  Ledger* ledger = connection_.ledger();
  if (ledger == nullptr) return;
  protocol::FieldTableBuilder fields;
  search.moment->position.write(fields, connection_.loop());
  fields.int64("number", static_cast<std::int64_t>(number))
      .int64("change", static_cast<std::int64_t>(search.moment->change))
      .string("filter", search.filter)
      .string("cursor", search.cursor)
      .int32("qos", search.options.qos)
      .int64("id", search.options.id)
      .boolean("no-local", search.options.no_local);
  if (!search.topic.empty()) fields.string("topic", search.topic);
  ledger->remove(std::exchange(search.marker, ledger->add_note(kNoteKind, fields.bytes())));
}

void RetainedFeed::restore(const Ledger::Note& note) {
  const protocol::FieldTable fields = note.fields();
  const std::string filter(fields.string_or("filter"));
  // The binding may have been removed while the client was away.
  if (connection_.subscriptions().find(filter) == nullptr)
    return connection_.ledger()->remove(note.marker);
  wire::SubscriptionOptions options;
  options.qos = static_cast<std::uint8_t>(fields.integer_or("qos", 0));
  options.id = static_cast<std::uint32_t>(fields.integer_or("id", 0));
  options.no_local = fields.get("no-local").boolean().value_or(false);
  const auto change = static_cast<std::uint64_t>(fields.integer_or("change", 0));
  const auto moment =
      std::make_shared<Moment>(Moment{QueuePosition::read(fields, connection_.loop()), change,
                                      /*is_started=*/true});
  const auto number = static_cast<std::uint64_t>(fields.integer_or("number", 0));
  last_number_ = std::max(last_number_, number);
  // A crash in save() leaves two notes.
  erase(number);
  Search& search =
      insert(number, {filter, options, moment, std::string(fields.string_or("cursor")), note.marker,
                      /*is_restored=*/true});
  search.topic = fields.string_or("topic");
  if (!search.topic.empty()) updates_.watch(search.topic);
}

const QueuePosition* RetainedFeed::position() const {
  return searches_.empty() ? nullptr : &searches_.begin()->second.moment->position;
}

bool RetainedFeed::advance(const std::function<bool(const queue::MessageRef&)>& admit) {
  Search& search = searches_.begin()->second;
  if (found_.empty() || !search.moment->is_started) return false;
  Found& found = found_.front();
  if (found.taken < found.batch.messages.size()) {
    const RetainedMessage& next = found.batch.messages[found.taken];
    const queue::MessageRef copy = copy_for(search, next);
    if (copy && !yields_to_queue(search, next) && !admit(copy)) return false;
    search.cursor = retained::successor_of(next.topic);
    search.has_advanced = true;
    ++found.taken;
  } else if (found.batch.next) {
    search.cursor = std::move(*found.batch.next);
    found_.pop_front();
  } else {
    erase(found.search);
  }
  return true;
}

queue::MessageRef RetainedFeed::copy_for(const Search& search,
                                         const RetainedMessage& retained) const {
  const queue::Message& message = *retained.message;
  std::int64_t remaining_ms = retained.remaining_ms;
  if (remaining_ms >= 0) {
    remaining_ms -= connection_.loop().now() - found_at_;
    if (remaining_ms <= 0) return nullptr;
  }
  if (search.options.no_local && envelope_of(message).origin == connection_.client_id())
    return nullptr;
  const Address address{std::min(retained.qos, search.options.qos), true, search.options.id};
  return addressed_copy(message, message.routing_key(), address, remaining_ms);
}

bool RetainedFeed::yields_to_queue(const Search& search, const RetainedMessage& retained) {
  const SessionQueue session = connection_.subscriptions().session_queue();
  if (!session) return false;
  const Moment& moment = *search.moment;
  const RetainedMessages& store = retained_of(connection_.loop());
  const bool has_restarted = search.is_restored && !store.is_since_start(moment.change);
  const bool is_newer =
      (retained.change > moment.change &&
       (has_restarted || store.is_since_start(retained.change))) ||
      (!moment.late.empty() && moment.late.contains(hash_of_image(*retained.message)));
  const bool is_postponed = !search.topic.empty();
  if (is_postponed && (is_newer || search.is_queued) && search.loss_mark == updates_.loss_mark())
    return true;
  if (is_newer && !has_restarted && !is_postponed &&
      moment.position.after.value + updates_.waiting_count() == session.last_seq().value) {
    // The queue has every message since SUBSCRIBE, but may still drop this one.
    postpone(search, retained.topic, session.last_seq(), /*is_queued=*/true);
    return true;
  }
  // After a restart, `is_newer` relies on the wall clock, so it decides only about pages.
  if (is_newer || has_restarted) {
    if (const auto last = updates_.find_last(retained.topic, /*suspects_pages=*/is_newer)) {
      postpone(search, retained.topic, *last, /*is_queued=*/false);
      return true;
    }
  }
  return is_postponed && updates_.was_sent_last(retained);
}

void RetainedFeed::postpone(const Search& search, const std::string& topic, MessageSeq after,
                            bool is_queued) {
  Loop& loop = connection_.loop();
  const auto moment = std::make_shared<Moment>(
      Moment{{after, loop.now()}, retained_of(loop).last_change(), /*is_started=*/true});
  const std::uint64_t number = ++last_number_;
  Search& later = insert(number, {search.filter, search.options, moment});
  later.topic = topic;
  later.loss_mark = updates_.loss_mark();
  later.is_queued = is_queued;
  updates_.watch(topic);
  save(number, later);
}

void RetainedFeed::flush() {
  if (searches_.empty()) return;
  auto& [number, search] = *searches_.begin();
  if (std::exchange(search.has_advanced, false)) save(number, search);
  read();
}

void RetainedFeed::read() {
  constexpr std::size_t kFiltersAtOnce = 64;
  if (is_reading_ || !found_.empty()) return;
  is_reading_ = true;
  std::vector<RetainedQuery> queries;
  std::vector<std::uint64_t> numbers;
  std::uint64_t change = 0;
  for (const auto& [number, search] : searches_) {
    queries.push_back(
        {connection_.client().vhost_name(),
         search.topic.empty() ? connection_.agreed().style.normalized(search.filter) : search.topic,
         search.cursor});
    numbers.push_back(number);
    change = std::max(change, search.moment->change);
    if (queries.size() == kFiltersAtOnce) break;
  }
  const auto take = [this, numbers](std::vector<RetainedBatch> batches) {
    is_reading_ = false;
    found_at_ = connection_.loop().now();
    for (std::size_t i = 0; i < batches.size(); ++i) {
      if (batches[i].failed)
        return connection_.fail(Reason::kUnspecifiedError, "the retained messages cannot be read");
      if (searches_.contains(numbers[i])) found_.push_back({numbers[i], std::move(batches[i])});
    }
    connection_.touch_output();
  };
  retained_of(connection_.loop()).find(std::move(queries), change, connection_.if_open(take));
}

}  // namespace leveret::server::mqtt
