#include "queue/store/checks/verify.h"

#include <algorithm>
#include <map>
#include <utility>

#include "queue/store/checks/file_check.h"
#include "queue/store/records/image_reader.h"
#include "queue/store/recovery/recovery.h"
#include "queue/store/saved_state.h"

namespace leveret::queue::store {
namespace {

// A page in a segment, and how much of it was found there.
struct PageSpan {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  const Page* page = nullptr;
  VerifiedQueue* queue = nullptr;
  std::uint64_t found = 0;
};

bool by_place(const Damage& a, const Damage& b) {
  return std::tie(a.file, a.offset) < std::tie(b.file, b.offset);
}

// The number by which pages name the file; 0 if it cannot hold any.
std::uint32_t segment_of(const FileName& name) {
  return name.as_segment().value_or(FileName()).number;
}

class Verifier {
 public:
  Verifier(Disk& disk, const Progress& progress)
      : disk_(disk), progress_(progress), segments_(disk, [] { return 0; }) {}

  DiskResult<Verification> run();

 private:
  std::string refusal(const std::vector<std::string>& names);
  std::string state_name() const {
    return "state " + std::to_string(state_.damaged ? state_.newest : state_.state.number);
  }
  void measure(const std::vector<std::string>& names);
  void check_state_files();
  void index_pages();
  void check_files();
  void count_page_message(const FileName& name, const RecordReader::Record& record);
  void check_pages(const FileName& name);
  std::uint64_t size_of(const std::string& name) const;
  bool is_harmless(const FileName& name, const Damage& damage) const;
  bool state_may_be_unfinished() const;
  void add_from_recovery();
  FileUse use_of(const FileName& name) const;
  void report(std::uint64_t bytes) {
    done_ += bytes;
    if (progress_) progress_(done_, total_);
  }

  Disk& disk_;
  const Progress& progress_;
  Segments segments_;
  ImageReader images_{disk_, std::bind_front(&Segments::name_of, &segments_)};
  Verification result_;
  std::vector<FileName> files_;
  LoadedState state_;
  Recovered recovered_;
  std::set<std::uint32_t> needed_segments_;  // that the state speaks of
  // Which segments are needed is not known, and the journal does not have all messages.
  bool all_segments_needed_ = false;
  bool journal_whole_ = false;
  bool copy_missing_ = false;
  std::map<StoreId, VerifiedQueue> queues_;
  std::map<std::uint32_t, std::vector<PageSpan>> pages_;  // by segment; by offset
  std::map<std::uint32_t, std::uint64_t> page_ends_;      // by segment, as the state has them
  MessageRecord message_;
  std::uint64_t done_ = 0;
  std::uint64_t total_ = 0;
};

FileUse Verifier::use_of(const FileName& name) const {
  bool needed = false;
  switch (name.kind) {
    case FileKind::kJournal:
      if (name.number >= state_.state.journal_first) return FileUse::kJournal;
      [[fallthrough]];  // A crash may have come before its rename.
    case FileKind::kSegment:
      needed = all_segments_needed_ || needed_segments_.contains(segment_of(name));
      return needed ? FileUse::kSegment : FileUse::kLeftOver;
    case FileKind::kState:
      // A newer pair that is complete but damaged is not what a crash leaves.
      needed = name.number == state_.state.number ||
               (state_.damaged && name.number > state_.state.number);
      return needed ? FileUse::kState : FileUse::kLeftOver;
  }
  return FileUse::kLeftOver;
}

void Verifier::check_state_files() {
  bool anything = false;
  std::array<bool, 2> copies{};
  std::set<std::uint32_t> segments;
  for (const FileName& file : files_) {
    if (file.kind == FileKind::kState) {
      if (file.number == state_.state.number) copies[file.copy] = true;
      continue;
    }
    anything = true;
    segments.insert(segment_of(file));
    journal_whole_ |= file.kind == FileKind::kJournal && file.number == 1 &&
                      disk_.open(file.text(), Disk::OpenMode::kRead).has_value();
  }

  for (const QueueState& queue : state_.state.queues) {
    for (const Page& page : queue.pages) {
      if (page.count == 0) continue;
      page.location.for_each_part([&](std::uint32_t segment, std::uint64_t) {
        if (!needed_segments_.insert(segment).second || segments.contains(segment)) return;
        result_.damages.push_back(
            {"segment " + std::to_string(segment), 0, 0, "the file is missing"});
      });
    }
  }
  const bool known = state_.newest != 0;
  all_segments_needed_ = (state_.damaged || !known) && !journal_whole_;
  result_.pages_unknown =
      all_segments_needed_ && std::ranges::count(files_, FileKind::kSegment, &FileName::kind) > 0;
  copy_missing_ = known && copies[0] != copies[1];
  if (known && all_segments_needed_) {
    result_.damages.push_back(
        {state_name(), 0, 0, "neither copy is complete: messages in segments may be missing"});
  } else if (anything && all_segments_needed_) {
    result_.damages.push_back({"state", 0, 0, "the file is missing"});
  }
}

void Verifier::measure(const std::vector<std::string>& names) {
  for (const std::string& text : names) {
    const auto name = FileName::parse(text);
    if (!name && !is_set_aside(text)) continue;
    const std::uint64_t bytes = size_of(text);
    const FileUse use = name ? use_of(*name) : FileUse::kSetAside;
    auto& count = result_.files[static_cast<std::size_t>(use)];
    ++count.files;
    count.bytes += bytes;
    if (name) total_ += bytes;
    if (use == FileUse::kJournal) total_ += 2 * bytes;  // replayed, and read once more
  }
}

void Verifier::index_pages() {
  for (auto& [id, queue] : recovered_.queues) {
    VerifiedQueue& counted = queues_[id];
    counted.id = id;
    for (const Entry& entry : queue.entries) {
      if (entry.page != 0) continue;  // counted with its page
      ++counted.messages;
      counted.bytes += entry.message->body_size();
    }
    for (const Page& page : queue.pages) {
      const PageLocation& where = page.location;
      pages_[where.segment].push_back(
          {where.offset, where.offset + where.bytes, &page, &counted, 0});
    }
  }
  for (auto& [segment, spans] : pages_) {
    std::sort(spans.begin(), spans.end(),
              [](const PageSpan& a, const PageSpan& b) { return a.begin < b.begin; });
  }
  for (const QueueState& queue : state_.state.queues) {
    for (const Page& page : queue.pages) {
      std::uint64_t& end = page_ends_[page.location.segment];
      end = std::max(end, page.location.offset + page.location.bytes);
      // Missing segments are known as damage; what they held was left out by recovery.
      const auto has_number = [&](const FileName& file) {
        return segment_of(file) == page.location.segment;
      };
      if (std::any_of(files_.begin(), files_.end(), has_number)) continue;
      queues_[queue.queue].id = queue.queue;
      queues_[queue.queue].missing += page.count;
    }
  }
}

void Verifier::count_page_message(const FileName& name, const RecordReader::Record& record) {
  const auto spans = pages_.find(segment_of(name));
  if (spans == pages_.end() || record.type != RecordType::kMessage ||
      !parse_message_record(record.payload, &message_) || !is_page_record(message_)) {
    return;
  }
  const MessageTarget& target = message_.targets.front();
  const auto behind =
      std::upper_bound(spans->second.begin(), spans->second.end(), record.offset,
                       [](std::uint64_t at, const PageSpan& span) { return at < span.begin; });
  if (behind == spans->second.begin()) return;
  // The pages in a journal file can overlap.
  const auto first = is_journal_segment(spans->first) ? spans->second.begin() : std::prev(behind);
  const auto found = std::find_if(first, behind, [&](const PageSpan& span) {
    return record.offset < span.end && target.place.queue == span.queue->id &&
           span.page->alive.contains(target.place.seq);
  });
  if (found == behind) return;
  PageSpan& span = *found;
  const auto message = images_.restore(message_);
  if (!message) return;
  ++span.found;
  ++span.queue->messages;
  span.queue->bytes += (*message)->body_size();
}

// What the state promises is there.
void Verifier::check_pages(const FileName& name) {
  const std::string text = name.text();
  const auto add_unless_known = [&](std::uint64_t begin, std::uint64_t end, std::string what) {
    const auto overlaps = [&](const Damage& damage) {
      return damage.file == text && damage.offset < end && damage.offset + damage.bytes > begin;
    };
    if (std::any_of(result_.damages.begin(), result_.damages.end(), overlaps)) return;
    result_.damages.push_back({text, begin, end - begin, std::move(what)});
  };
  const std::uint64_t size = size_of(name.text());
  const std::uint64_t end = page_ends_[segment_of(name)];
  if (size < end) add_unless_known(size, end, "the end of the file is missing");
  for (const PageSpan& span : pages_[segment_of(name)]) {
    if (span.found >= span.page->count) continue;
    const std::uint64_t missing = span.page->count - span.found;
    span.queue->missing += missing;
    add_unless_known(span.begin, span.end,
                     std::to_string(missing) + " messages of a page are missing");
  }
}

std::uint64_t Verifier::size_of(const std::string& name) const {
  const auto file = disk_.open(name, Disk::OpenMode::kRead);
  if (!file) return 0;
  const auto size = (*file)->size();
  return size ? *size : 0;
}

// As recovery sees it: nothing says that both copies were complete once, and nothing is lost.
bool Verifier::state_may_be_unfinished() const {
  const std::uint32_t number = state_.damaged ? state_.newest : state_.state.number;
  return number > recovered_.saved_state && (!state_.damaged || journal_whole_ || number == 1);
}

bool covers(const Damage& a, const Damage& b) {
  return a.file == b.file && a.offset < b.offset + std::max<std::uint64_t>(b.bytes, 1) &&
         b.offset < a.offset + std::max<std::uint64_t>(a.bytes, 1);
}

// A crash explains it.
bool Verifier::is_harmless(const FileName& name, const Damage& damage) const {
  if (use_of(name) == FileUse::kLeftOver) return true;
  if (name.kind == FileKind::kState) return state_may_be_unfinished();
  return std::any_of(recovered_.cuts.begin(), recovered_.cuts.end(),
                     [&](const Damage& cut) { return covers(cut, damage); });
}

// What only the journal as a whole can tell: files that are missing, or their ends.
void Verifier::add_from_recovery() {
  const auto add = [](const std::vector<Damage>& from, std::vector<Damage>* to) {
    for (const Damage& damage : from) {
      const auto name = FileName::parse(damage.file);
      const bool journal =
          name ? name->kind == FileKind::kJournal : damage.file.starts_with("journal ");
      const bool known = std::any_of(to->begin(), to->end(),
                                     [&](const Damage& other) { return covers(other, damage); });
      if (journal && !known) to->push_back(damage);
    }
  };
  add(recovered_.damages, &result_.damages);
  add(recovered_.cuts, &result_.harmless);
  if (copy_missing_) {
    auto& damages = state_may_be_unfinished() ? result_.harmless : result_.damages;
    damages.push_back({state_name(), 0, 0, "one of the two copies is missing"});
  }
}

void Verifier::check_files() {
  for (const FileName& file : files_) {
    FileCheck check;
    check.on_damage = [&](const Damage& damage) {
      (is_harmless(file, damage) ? result_.harmless : result_.damages).push_back(damage);
    };
    check.on_bytes = [this](std::uint64_t bytes) { report(bytes); };
    if (file.kind != FileKind::kState) {
      check.on_record = [&](const RecordReader::Record& record) {
        count_page_message(file, record);
      };
    }
    check_file(disk_, file, check);
    if (file.kind != FileKind::kState) check_pages(file);
  }
}

DiskResult<Verification> Verifier::run() {
  const auto names = disk_.list();
  if (!names) return names.error();
  for (const std::string& text : *names) {
    if (const auto name = FileName::parse(text)) files_.push_back(*name);
  }
  state_ = load_state(disk_, files_, [](const Damage&) {});
  if (!state_.newer_version) {
    check_state_files();
    measure(*names);
  }
  RecoveryOptions options;
  options.clean_up = false;
  options.read_interleaved = false;
  std::uint64_t replayed = 0;
  options.progress = [&](std::uint64_t done, std::uint64_t) {
    report(done - std::exchange(replayed, done));
  };
  // Damage is reported by check_file(), which sees more.
  auto recovered = recover(disk_, segments_, options);
  if (!recovered) return recovered.error();
  recovered_ = std::move(*recovered);
  if (recovered_.refusal) {
    result_ = Verification();
    result_.refusal = recovered_.refusal;
    return std::move(result_);
  }
  index_pages();
  check_files();
  add_from_recovery();
  for (const auto& [id, queue] : queues_) result_.queues.push_back(queue);
  std::stable_sort(result_.damages.begin(), result_.damages.end(), by_place);
  std::stable_sort(result_.harmless.begin(), result_.harmless.end(), by_place);
  return std::move(result_);
}

template <typename Number>
std::uint64_t sum(const std::vector<VerifiedQueue>& queues, Number VerifiedQueue::*member) {
  std::uint64_t total = 0;
  for (const VerifiedQueue& queue : queues) total += queue.*member;
  return total;
}

}  // namespace

std::uint64_t Verification::messages() const {
  return sum(queues, &VerifiedQueue::messages);
}

std::uint64_t Verification::bytes() const {
  return sum(queues, &VerifiedQueue::bytes);
}

std::uint64_t Verification::missing() const {
  return sum(queues, &VerifiedQueue::missing);
}

std::set<std::string> Verification::damaged_files() const {
  std::set<std::string> names;
  for (const Damage& damage : damages) names.insert(damage.file);
  return names;
}

DiskResult<Verification> verify(Disk& disk, const Progress& progress) {
  return Verifier(disk, progress).run();
}

}  // namespace leveret::queue::store
