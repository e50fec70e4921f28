#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "queue/store/disk/file_name.h"
#include "queue/store/pages/segments.h"
#include "queue/store/records/message_record.h"

// The reasons for which recovery reads a page that stays on the disk. All functions block.
namespace leveret::queue::store {

// Sets the bytes of an unmeasured page. A page that has lost messages stays unmeasured, so that its
// queue reads it and counts the loss. `budget`: the bytes that may still be read.
void measure_page(Segments& segments, StoreId queue, Page* page, std::uint64_t* budget);

// Adds the live messages of the page that are corrupt or missing to `lost`.
void find_unreadable(Segments& segments, StoreId queue, const Page& page,
                     const std::function<void(const Damage&)>& on_damage, std::set<QueueSeq>* lost);

// Searches a journal file for the `lost` messages, and removes those that it finds from the set.
// `offset` is where the record begins, and `targets` are its places that were lost.
using OnSpareCopy = std::function<void(std::uint64_t offset, const MessageRecord& record,
                                       const std::vector<MessageTarget>& targets)>;
void find_in_journal(Disk& disk, const FileName& name, std::set<QueueSeq>* lost,
                     const OnSpareCopy& found);

}  // namespace leveret::queue::store
