// SPDX-License-Identifier: Apache-2.0

/** Memoizes a pure function of an immutable object. A result is garbage-collected together with its object. */
export const oncePer = <From extends object, To extends object | boolean>(
  compute: (from: From) => To,
): ((from: From) => To) => {
  const results = new WeakMap<From, To>();
  return (from) => results.getOrInsertComputed(from, compute);
};
