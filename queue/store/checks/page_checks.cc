#include "queue/store/checks/page_checks.h"

namespace leveret::queue::store {

void measure_page(Segments& segments, StoreId queue, Page* page, std::uint64_t* budget) {
  if (!page->unmeasured || page->location.total_bytes() > *budget) return;
  *budget -= page->location.total_bytes();
  SeqSet unread = page->alive;
  std::uint64_t bytes = 0;
  for (const PageMessage& read :
       segments.try_read(queue, page->location, [](const Damage&) {}).messages) {
    if (unread.erase(read.seq.value)) bytes += read.message->body_size();
  }
  if (unread.size() > 0) return;
  page->body_bytes = bytes;
  page->unmeasured = false;
}

void find_unreadable(Segments& segments, StoreId queue, const Page& page,
                     const std::function<void(const Damage&)>& on_damage,
                     std::set<QueueSeq>* lost) {
  if (page.location.shared.empty() && segments.is_intact(page.location)) return;
  SeqSet unread = page.alive;
  const PageRead found = segments.try_read(queue, page.location, on_damage);
  if (found.error) return;
  for (const PageMessage& read : found.messages) unread.erase(read.seq.value);
  unread.for_each([&](std::uint64_t seq) { lost->insert({queue, seq}); });
}

void find_in_journal(Disk& disk, const FileName& name, std::set<QueueSeq>* lost,
                     const OnSpareCopy& found) {
  if (lost->empty()) return;
  const auto file = disk.open(name.text(), Disk::OpenMode::kRead);
  const auto size = file ? (*file)->size() : file.error();
  if (!size) return;
  MessageRecord record;
  RecordReader reader(**file, name, 0, *size, [](const Damage&) {});
  while (const auto next = reader.next()) {
    if (next->type != RecordType::kMessage || !parse_message_record(next->payload, &record))
      continue;
    std::vector<MessageTarget> targets;
    for (const MessageTarget& target : record.targets) {
      if (lost->erase(target.place) > 0) targets.push_back(target);
    }
    if (!targets.empty()) found(next->offset, record, targets);
  }
}

}  // namespace leveret::queue::store
