#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>

#include "server/core/credentials/credentials.h"

namespace leveret::server {

class Loop;

// Replaces the listeners' TLS contexts when their files have changed on disk. Files that cannot be
// used, such as a new certificate beside the old key, leave the old context in use.
//
// Used on the loop that owns the credentials, and destroyed after that loop has ended.
class CertificateRenewal {
 public:
  // `on_renewed` may be empty, and is also called when Credentials::renewal_errors change.
  // `logs`: false where another instance reports on the same files.
  CertificateRenewal(Loop& loop, Credentials& credentials, std::function<void()> on_renewed,
                     bool logs);

  // Checks the files once a second from now on. Further calls do nothing.
  void start();

 private:
  // What the checks so far have seen of one context's files.
  struct Watch {
    std::string stamp;
    int checks = 0;  // with this stamp
  };

  void check_later();
  // Sets *error while the files cannot be used, and clears it otherwise.
  void check(const TlsContext& context, Watch* watch, std::string* error);
  void set_error(std::string* error, const std::string& text);

  Loop& loop_;
  const std::array<std::shared_ptr<const TlsContext>*, 3> contexts_;
  std::array<std::string, 3>& errors_;
  const std::function<void()> on_renewed_;
  const bool logs_;
  std::array<Watch, 3> watches_;
  bool started_ = false;
};

}  // namespace leveret::server
