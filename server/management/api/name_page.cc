#include "server/management/api/name_page.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "server/runtime/loop/call.h"

namespace leveret::server {
namespace {

class NamePager {
 public:
  NamePager(Call& call, ObjectKind kind, ListPaging paging)
      : call_(call), kind_(kind), paging_(paging) {
    if (const auto vhost = call.part("vhost")) {
      vhosts_.push_back(*vhost);
    } else {
      for (const auto& entry : call.catalog->vhosts) {
        if (call.sees_objects_in(entry.second.name)) vhosts_.push_back(entry.second.name);
      }
      std::sort(vhosts_.begin(), vhosts_.end());
    }
  }

  NamePage cut() {
    // The control loop copies at most so many names in one step.
    constexpr std::size_t kNamesAtOnce = 4096;
    const bool across_vhosts = call_.query("sort") == "name" && vhosts_.size() > 1;
    const std::size_t end = paging_.first() + paging_.size;
    if (!call_.query("name").empty() || (across_vhosts && end > kNamesAtOnce / vhosts_.size())) {
      take_matching();
    } else if (across_vhosts) {
      take_front_of_each(end);
    } else {
      take_page();
      return std::move(page_);
    }
    std::vector<ObjectName>& names = page_.names;
    if (call_.query("sort") == "name") {
      std::stable_sort(names.begin(), names.end(), [this](const auto& a, const auto& b) {
        return reverse_ ? b.name < a.name : a.name < b.name;
      });
    } else if (reverse_) {
      std::reverse(names.begin(), names.end());
    }
    names.resize(std::min(names.size(), end));
    names.erase(names.begin(), names.begin() + static_cast<std::ptrdiff_t>(
                                                   std::min(paging_.first(), names.size())));
    return std::move(page_);
  }

 private:
  // Skips `skip` names of a vhost and adds up to `count` more. With sort_reverse it counts from the
  // end. Returns how many objects the vhost has.
  std::size_t take(const Control& control, const std::string& vhost, std::size_t skip,
                   std::size_t count) {
    const std::size_t all = count_objects(control, kind_, vhost);
    page_.size.total += all;
    page_.size.filtered = page_.size.total;
    if (skip >= all) return all;
    count = std::min(count, all - skip);
    std::vector<std::string> names =
        names_at(control, kind_, vhost, reverse_ ? all - skip - count : skip, count);
    if (reverse_) std::reverse(names.begin(), names.end());
    for (std::string& name : names) page_.names.push_back({vhost, std::move(name)});
    return all;
  }

  void take_page() {
    if (reverse_) std::reverse(vhosts_.begin(), vhosts_.end());
    call_on(call_.node.loops.control(), [this](Loop& loop) {
      std::size_t skip = paging_.first();
      for (const std::string& vhost : vhosts_) {
        const std::size_t all =
            take(loop.part<Control>(), vhost, skip, paging_.size - page_.names.size());
        skip -= std::min(skip, all);
      }
    });
  }

  void take_front_of_each(std::size_t count) {
    call_on(call_.node.loops.control(), [&](Loop& loop) {
      for (const std::string& vhost : vhosts_) take(loop.part<Control>(), vhost, 0, count);
    });
  }

  void take_matching() {
    const NameFilter filter(call_);
    for (ObjectName& it : object_names(call_.node, kind_, {call_.part("vhost")})) {
      if (!std::binary_search(vhosts_.begin(), vhosts_.end(), it.vhost)) continue;
      ++page_.size.total;
      if (filter.matches(it.name)) page_.names.push_back(std::move(it));
    }
    page_.size.filtered = page_.names.size();
  }

  Call& call_;
  const ObjectKind kind_;
  const ListPaging paging_;
  const bool reverse_ = call_.asks("sort_reverse");
  std::vector<std::string> vhosts_;
  NamePage page_;
};

}  // namespace

std::optional<NamePage> page_of_names(Call& call, ObjectKind kind) {
  if (!asks_page_by_name(call)) return std::nullopt;
  return NamePager(call, kind, ListPaging(call)).cut();
}

}  // namespace leveret::server
