#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

#include "config/model/password.h"
#include "config/yaml/yaml_loader.h"
#include "tests/unit/config/yaml/yaml_error_cases.h"

// What a configuration takes from outside its file.
namespace leveret::config::yaml_environment_test {
namespace {

using test::error_of;
using test::expect_cures;

Configuration load(const std::string& text) {
  return load_yaml(text, "f");
}

// Sets a variable of the environment for one test.
class Variable {
 public:
  Variable(const char* name, const char* value) : name_(name) { setenv(name, value, 1); }
  Variable(const Variable&) = delete;
  Variable& operator=(const Variable&) = delete;
  ~Variable() { unsetenv(name_); }

 private:
  const char* name_;
};

TEST(YamlEnvironment, VariablesStandInEveryValue) {
  const Variable password("LEVERET_TEST_A", "p: [a] # ${LEVERET_TEST_B} 'x'");
  const Variable number("LEVERET_TEST_B", "5844");
  const Variable empty("LEVERET_TEST_C", "");
  const Configuration loaded = load(
      "listeners:\n- port: ${LEVERET_TEST_B}\n"
      "users: [{name: u, password: '${LEVERET_TEST_A}', tags: 'management${LEVERET_TEST_C}'}]\n"
      "queues:\n- name: a-${LEVERET_TEST_B}-${LEVERET_TEST_C:-default}-${LEVERET_TEST_D:-}\n"
      "- {name: '$${LEVERET_TEST_B} $5 $ ${5} $LEVERET_TEST_B'}\n"
      "permissions: [{user: u, configure: '^a$', write: 'a$|b$', read: '$'}]\n");
  EXPECT_EQ(loaded.settings.listeners.at(0).port, 5844);
  EXPECT_TRUE(verify_password(loaded.definitions.users.at(0), std::getenv("LEVERET_TEST_A")));
  EXPECT_EQ(loaded.definitions.users.at(0).tags, std::vector<std::string>{"management"});
  EXPECT_EQ(loaded.definitions.queues.at(0).name, "a-5844-default-");
  EXPECT_EQ(loaded.definitions.queues.at(1).name, "${LEVERET_TEST_B} $5 $ ${5} $LEVERET_TEST_B");
  EXPECT_EQ(loaded.definitions.permissions.at(0).write, "a$|b$");
  EXPECT_TRUE(loaded.notices.empty());
  EXPECT_EQ(error_of("data_dir: /x/${LEVERET_TEST_D}"),
            "f:1:11: environment variable 'LEVERET_TEST_D' is not set; expected a value in it, or "
            "${LEVERET_TEST_D:-DEFAULT}");
  expect_cures({{"data_dir: ${A:-${B}}", "expected plain text"},
                {"users: [{name: u, password: ${A}}]", "in quotes: '${NAME}'"}});
  EXPECT_EQ(load("data_dir: ${HOME:?x}").notices.size(), 1u);
}

TEST(YamlEnvironment, WhatVariablesHoldIsNeverShown) {
  const Variable secret("LEVERET_TEST_SECRET", "hunter2");
  for (const char* text :
       {"loops: ${LEVERET_TEST_SECRET}", "listeners: ['${LEVERET_TEST_SECRET}:x']",
        "limits: {heartbeat: '${LEVERET_TEST_SECRET}'}", "users: ['${LEVERET_TEST_SECRET}']",
        "users: {app: '${LEVERET_TEST_SECRET}'}", "queues: 'a,${LEVERET_TEST_SECRET}'",
        "limits: {memory_watermark: '${LEVERET_TEST_SECRET}'}",
        "queues: [{name: q, arguments: {x-expires: '${LEVERET_TEST_SECRET}'}}]"}) {
    const std::string error = error_of(text);
    EXPECT_NE(error, "loaded") << text;
    EXPECT_EQ(error.find("hunter2"), std::string::npos) << error;
  }
}

TEST(YamlEnvironment, PasswordsMayStandInFiles) {
  const std::filesystem::path folder =
      std::filesystem::temp_directory_path() / ("leveret-forms-" + std::to_string(getpid()));
  std::filesystem::create_directories(folder);
  const auto write = [&](const char* name, const std::string& text) {
    std::ofstream(folder / name, std::ios::binary) << text;
  };
  write("secret", "s3cret \n");
  write("two", "a\n\n");
  write("empty", "\n");
  const auto user = [&](const std::string& file) {
    return "users: [{name: u, password_file: " + file + "}]";
  };
  write("relative.yaml", user("secret"));
  write("missing.yaml", user("missing"));
  write("empty.yaml", user("empty"));
  write("folder.yaml", user("."));
  EXPECT_TRUE(verify_password(load(user(folder / "secret")).definitions.users.at(0), "s3cret "));
  EXPECT_TRUE(verify_password(load(user(folder / "two")).definitions.users.at(0), "a\n"));
  EXPECT_TRUE(
      verify_password(load_yaml_file(folder / "relative.yaml").definitions.users.at(0), "s3cret "));
  for (const auto& [file, problem] : {std::pair{"missing.yaml", "No such file or directory"},
                                      std::pair{"folder.yaml", "it is not a regular file"},
                                      std::pair{"empty.yaml", "it is empty"}}) {
    try {
      load_yaml_file(folder / file);
      ADD_FAILURE() << file;
    } catch (const ConfigError& error) {
      EXPECT_NE(std::string(error.what()).find(problem), std::string::npos) << error.what();
    }
  }
  std::filesystem::remove_all(folder);
}

TEST(YamlEnvironment, PathsWithVariablesOfTheShellAreTold) {
  const Configuration loaded = load("data_dir: $HOME/x\nlogging: {file: /a$5}");
  EXPECT_EQ(loaded.settings.data_dir, "$HOME/x");
  EXPECT_EQ(loaded.notices,
            std::vector<std::string>{"f:1:11: $HOME is kept as it is; variables are "
                                     "written ${HOME}"});
}

TEST(YamlEnvironment, TildeIsTheHomeDirectory) {
  const std::string home = std::getenv("HOME") == nullptr ? "" : std::getenv("HOME");
  const Variable variable("HOME", "/home/somebody");
  EXPECT_EQ(load("data_dir: ~/x").settings.data_dir, "/home/somebody/x");
  EXPECT_EQ(load("data_dir: '~'").settings.data_dir, "/home/somebody");
  EXPECT_EQ(load("logging: {file: ~/l.txt}").settings.log.file, "/home/somebody/l.txt");
  EXPECT_EQ(load("data_dir: ~root/x").settings.data_dir, "/root/x");
  EXPECT_EQ(load("data_dir: x~/y").settings.data_dir, "x~/y");
  expect_cures({{"data_dir: ~nobody-of-that-name/x", "the home directory is not known"}});
  if (!home.empty()) setenv("HOME", home.c_str(), 1);
}

}  // namespace
}  // namespace leveret::config::yaml_environment_test
