#pragma once

#include <csignal>
#include <pthread.h>
#include <string>
#include <thread>
#include <utility>

namespace leveret {

// Starts a thread under a name of at most 15 characters, as ps and top show it. The thread blocks
// SIGHUP, SIGINT, SIGTERM and SIGUSR1 from its start, so they interrupt none of its system calls.
template <typename Function>
std::thread start_thread(std::string name, Function function) {
  sigset_t left_out;
  sigset_t before;
  sigemptyset(&left_out);
  for (const int signal : {SIGHUP, SIGINT, SIGTERM, SIGUSR1}) sigaddset(&left_out, signal);
  // The new thread inherits the mask.
  pthread_sigmask(SIG_BLOCK, &left_out, &before);
  std::thread thread([name = std::move(name), function = std::move(function)]() mutable {
    pthread_setname_np(pthread_self(), name.c_str());
    function();
  });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

}  // namespace leveret
