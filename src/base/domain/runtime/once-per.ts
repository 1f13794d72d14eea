// SPDX-License-Identifier: Apache-2.0

/** Makes a pure function compute once for each object, which must never change. The result goes with the object. */
export const oncePer = <From extends object, To extends object | boolean>(
  compute: (from: From) => To,
): ((from: From) => To) => {
  const results = new WeakMap<From, To>();
  return (from) => {
    const known = results.get(from);
    if (known !== undefined) return known;
    const result = compute(from);
    results.set(from, result);
    return result;
  };
};
