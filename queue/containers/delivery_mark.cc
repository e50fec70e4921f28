#include "queue/containers/delivery_mark.h"

namespace leveret::queue {

void DeliveryMark::restore(std::uint64_t stored, std::uint64_t last_seq, Effects* effects) {
  restored_ = stored == kEverything ? last_seq : stored;
  delivered_ = requested_ = durable_ = restored_;
  gate_ = last_seq;
  if (stored == kEverything) request(restored_, last_seq, effects);
}

void DeliveryMark::request(std::uint64_t up_to, std::uint64_t gate, Effects* effects) {
  if (!has_store_) return;
  requested_ = up_to;
  gate_ = gate;
  Effect& effect = effects->emplace_back();
  effect.kind = Effect::Kind::kMark;
  effect.seq = MessageSeq(up_to);
  effect.count = ++requests_;
}

void DeliveryMark::withdraw(std::uint64_t last_seq, Effects* effects) {
  if (requested_ <= delivered_) return;
  request(delivered_, last_seq, effects);
  durable_ = std::min(durable_, requested_);
}

void DeliveryMark::note_durable(std::uint32_t count) {
  if (count == requests_) durable_ = requested_;
}

}  // namespace leveret::queue
