#include "server/runtime/net/tls_transport.h"

#include <algorithm>
#include <array>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <utility>

#include "protocol/base/assert.h"

namespace leveret::server {
namespace {

// Plain text and records of this size stay in the processor's cache together.
constexpr std::size_t kTlsBatch = 128 * 1024;
constexpr std::size_t kTlsSmallInput = 4096;

// A BIO that appends to a Buffer.
BIO* new_buffer_bio(Buffer* buffer) {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "records");
    BIO_meth_set_write(method, [](BIO* bio, const char* bytes, int size) {
      static_cast<Buffer*>(BIO_get_data(bio))->append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) -> long { return command == BIO_CTRL_FLUSH; });
    return method;
  }();
  BIO* bio = BIO_new(kMethod);
  BIO_set_data(bio, buffer);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace

TlsTransport::TlsTransport(std::unique_ptr<TcpTransport> socket,
                           std::shared_ptr<const TlsContext> context,
                           const std::string& server_name)
    : socket_(std::move(socket)), context_(std::move(context)), ssl_(SSL_new(context_->native())) {
  LEVERET_ASSERT(ssl_ != nullptr);
  SSL_set_fd(ssl_, socket_->descriptor());
  SSL_set_mode(ssl_, SSL_MODE_RELEASE_BUFFERS);
  if (server_name.empty()) {
    SSL_set_accept_state(ssl_);
    return;
  }
  SSL_set_connect_state(ssl_);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_), server_name.c_str()) == 1) return;
  X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl_), server_name.c_str(), 0);
  SSL_set_tlsext_host_name(ssl_, server_name.c_str());
}

TlsTransport::~TlsTransport() {
  close();
  SSL_free(ssl_);
}

Transport::Status TlsTransport::status_after(int result) {
  const int error = SSL_get_error(ssl_, result);
  if (error == SSL_ERROR_WANT_READ) socket().await_input();
  if (error == SSL_ERROR_WANT_WRITE) socket().await_output();
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return Status::kWait;
  const unsigned long code = ERR_peek_error();
  is_protocol_error_ = error == SSL_ERROR_SSL && !ERR_SYSTEM_ERROR(code) &&
                       ERR_GET_REASON(code) != SSL_R_UNEXPECTED_EOF_WHILE_READING;
  if (const std::string reason = take_tls_error(); !reason.empty()) problem_ = "TLS: " + reason;
  if (const long verify_result = SSL_get_verify_result(ssl_);
      verify_result != X509_V_OK && !peer().tls) {
    problem_.append(": ").append(X509_verify_cert_error_string(verify_result));
  }
  end_ = error == SSL_ERROR_ZERO_RETURN ? Status::kClosed : Status::kLost;
  return *end_;
}

Transport::Status TlsTransport::continue_handshake() {
  if (end_) return *end_;
  // OpenSSL keeps errors for each thread. An error of another connection must not count here.
  if (ERR_peek_error() != 0) ERR_clear_error();
  if (peer().tls) return Status::kMore;
  if (const Status status = socket_->take_proxy_header(); status != Status::kMore) return status;
  if (const int result = SSL_do_handshake(ssl_); result != 1) return status_after(result);
  socket_->set_tls(context_->tls_info_of(ssl_));
  kernel_encrypts_ = BIO_get_ktls_send(SSL_get_wbio(ssl_));
  if (!kernel_encrypts_) SSL_set0_wbio(ssl_, new_buffer_bio(&records_.buffer()));
  SSL_set_read_ahead(ssl_, 1);
  // OpenSSL 3.0 moves its read-ahead data to the front of the buffer for each record, so a larger
  // buffer would be slower.
  SSL_set_default_read_buffer_len(ssl_, 2 * (SSL3_RT_MAX_PLAIN_LENGTH + 32));
  // Nothing answers the client's last flight, and Nagle's algorithm may hold what comes next.
  socket_->acknowledge();
  return Status::kMore;
}

Transport::Result TlsTransport::read(char* into, std::size_t room) {
  Result result{0, continue_handshake()};
  while (result.status == Status::kMore && result.bytes < room) {
    std::size_t bytes = 0;
    if (SSL_read_ex(ssl_, into + result.bytes, room - result.bytes, &bytes) != 1)
      result.status = status_after(0);
    result.bytes += bytes;
    // OpenSSL reads ahead, so after a little input the next call would most likely find nothing.
    if (bytes > 0 && result.bytes < std::min(room, kTlsSmallInput) && SSL_has_pending(ssl_) == 0 &&
        !BIO_get_ktls_recv(SSL_get_rbio(ssl_))) {
      socket().await_input();
      result.status = Status::kWait;
    }
  }
  // A peer could make OpenSSL send alerts and never read them, so the pending records are limited.
  if (records_.size() > 4 * kTlsBatch) end_ = result.status = Status::kLost;
  if (end_ && result.bytes > 0) result.status = Status::kMore;
  return result;
}

bool TlsTransport::encrypt_front(OutputQueue& output) {
  std::array<iovec, OutputQueue::kGatherMax> pieces;
  const std::size_t count = output.gather(&pieces);
  constexpr std::size_t kOverhead = 64;  // of a record, at most
  records_.buffer().prepare(std::min(output.size(), kTlsBatch) + (count + 8) * kOverhead);
  for (std::size_t i = 0; i < count; ++i) {
    std::string_view piece(static_cast<const char*>(pieces[i].iov_base), pieces[i].iov_len);
    piece = piece.substr(0, kTlsBatch - encrypted_bytes_);
    // Each call makes one record.
    for (std::size_t bytes = 0; !piece.empty(); piece.remove_prefix(bytes)) {
      if (SSL_write_ex(ssl_, piece.data(),
                       std::min<std::size_t>(piece.size(), SSL3_RT_MAX_PLAIN_LENGTH), &bytes) != 1)
        return false;
      encrypted_bytes_ += bytes;
      batch_.add_unit(records_.size(), encrypted_bytes_);
    }
  }
  return true;
}

Transport::Result TlsTransport::write(OutputQueue& output) {
  if (kernel_encrypts_) return socket_->write(output);
  // Idle connections hold no buffer, and busy ones need not get fresh pages for every write.
  thread_local Buffer spare;
  if (records_.buffer().capacity() == 0) std::swap(records_.buffer(), spare);
  Result total;
  while (!output.empty()) {
    if (end_ == Status::kLost || (encrypted_bytes_ == 0 && !encrypt_front(output)))
      return {total.bytes, Status::kLost};
    const Result sent = batch_.write(*socket_, records_);
    total = {total.bytes + sent.bytes, sent.status};
    if (sent.status != Status::kMore) return total;
    output.consume(std::exchange(encrypted_bytes_, 0));
  }
  if (records_.empty() && spare.capacity() == 0) std::swap(records_.buffer(), spare);
  records_.buffer().release();
  return total;
}

void TlsTransport::close() {
  // The rest of a batch stays unsent, because its owner may give those messages to somebody else.
  if (socket_->descriptor() >= 0 && peer().tls && end_ != Status::kLost && encrypted_bytes_ == 0) {
    SSL_shutdown(ssl_);
    socket_->write(records_);
  }
  // OpenSSL must not touch the descriptor again, whose number another connection may get.
  end_ = Status::kLost;
  socket_->close();
}

void TlsTransport::abort() {
  end_ = Status::kLost;
  socket_->close();
}

Transport::Status TlsTransport::end_output() {
  if (end_ == Status::kLost) return Status::kLost;
  if ((SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) == 0) SSL_shutdown(ssl_);
  const Status status = socket_->write(records_).status;
  if (status == Status::kMore) ::shutdown(socket_->descriptor(), SHUT_WR);
  return status;
}

std::unique_ptr<Transport> accepted_transport(int descriptor, bool proxy_protocol,
                                              const std::shared_ptr<const TlsContext>& tls) {
  auto socket = std::make_unique<TcpTransport>(descriptor);
  if (proxy_protocol) socket->expect_proxy_header();
  if (!tls) return socket;
  return std::make_unique<TlsTransport>(std::move(socket), tls);
}

}  // namespace leveret::server
