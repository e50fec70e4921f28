#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <stdlib.h>
#include <string>
#include <string_view>

#include "config/metadata/metadata_database.h"
#include "config/metadata/metadata_recovery.h"
#include "config/metadata/metadata_salvage.h"

namespace fuzz_metadata_database {

namespace {

using namespace leveret::config;

// In memory where there is such a file system: every input syncs several files.
std::string make_directory() {
  const std::string parent = std::filesystem::is_directory("/dev/shm") ? "/dev/shm" : "/tmp";
  std::string path = parent + "/leveret-fuzz-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) std::abort();
  static std::string remembered;
  remembered = path;
  std::atexit([] { std::filesystem::remove_all(remembered); });
  return path;
}

void clear(const std::string& directory) {
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    std::filesystem::remove(entry.path());
  }
}

void write(const std::string& path, std::string_view bytes) {
  std::ofstream(path, std::ios::binary) << bytes;
}

std::string sound_file(const std::string& directory) {
  {
    MetadataOptions options;
    options.directory = directory;
    MetadataDatabase store(options);
    store.commit({put_vhost({"/", "", {"tag"}, {}}, Origin::kClient),
                  put_queue({"/", "q", true, false, std::string(3000, 'a')}, 1, Origin::kClient),
                  put_binding({"/", "x", "q", DestinationKind::kQueue, "k", ""}, Origin::kClient)});
  }
  std::ifstream in(directory + "/" + kPrimaryFile, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

// The first byte says what the others are: the file, its log behind a sound file, or changes of a
// sound file, each an offset of two bytes and the new byte.
void write_files(std::string_view data, const std::string& sound, const std::string& path) {
  const int kind = data.empty() ? 0 : data[0] % 3;
  data.remove_prefix(data.empty() ? 0 : 1);
  if (kind == 0) return write(path, data);
  std::string file = sound;
  for (std::size_t i = 0; kind == 2 && i + 2 < data.size(); i += 3) {
    const auto low = static_cast<unsigned char>(data[i]);
    const auto high = static_cast<unsigned char>(data[i + 1]);
    file[(low + 256u * high) % file.size()] = data[i + 2];
  }
  write(path, file);
  if (kind == 1) write(path + "-wal", data);
}

}  // namespace

// Any bytes as the one copy that is left: the store opens, and finds itself in order the next time.
extern "C" int leveret_fuzz_metadata_database(const std::uint8_t* data, std::size_t size) {
  static const std::string directory = make_directory();
  static const std::string sound = sound_file(directory);
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  salvage(input, input);
  clear(directory);
  write_files(input, sound, directory + "/" + kPrimaryFile);
  MetadataOptions options;
  options.directory = directory;
  try {
    MetadataDatabase store(options);
    store.commit({put_queue({"/", "r", true, false, ""}, store.take_store_id(), Origin::kClient)});
  } catch (const DatabaseError& error) {
    // The one thing that bytes may bring about: they name a later version.
    if (std::string_view(error.what()).find("later") == std::string_view::npos) {
      std::fprintf(stderr, "%s\n", error.what());
      std::abort();
    }
    return 0;
  }
  MetadataDatabase again(options);
  if (!again.notices().empty()) std::abort();
  if (again.take_stored().queues.empty()) std::abort();
  return 0;
}

}  // namespace fuzz_metadata_database
