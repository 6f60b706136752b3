// Random keys of the shapes that are hard for a memtable in different ways.
#pragma once

#include <cstdint>
#include <random>
#include <string>

#include "storage/keys/key_codec.h"
#include "storage/keys/placed_keys.h"

namespace torc::storage {

constexpr uint64_t kKeyShapes = 7;

// The shape is taken modulo kKeyShapes; the last one mixes all others.
inline std::string key_of_shape(uint64_t shape, std::mt19937_64& random) {
  shape %= kKeyShapes;
  if (shape == kKeyShapes - 1) shape = random() % shape;
  const auto number = static_cast<uint32_t>(random() % 2000);
  switch (shape) {
    case 0:
      return data_key(number * 2, std::to_string(number));
    case 1:
      return data_key(7, "{tag}" + std::to_string(number));
    case 2:
      return data_key(7, page_key({.partition = 7, .id = 1, .key = "large"}, number));
    case 3:
      return data_key(7, number % 50 == 0 ? "warm" : "hot");
    case 4:
      return meta_key(std::string(200, 'n') + std::to_string(number));
    default:  // short ones, also empty, that differ only in their length or their last byte
      return std::string(number % 10, '\0') + std::string(number / 10 % 3, '\xfe');
  }
}

}  // namespace torc::storage
