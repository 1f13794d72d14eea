// SPDX-License-Identifier: Apache-2.0

/** Names the first `max` of a list, and counts the rest: "a, b and 3 more". */
export const nameList = (names: readonly string[], max = 5): string => {
  const listed = names.slice(0, max).join(', ');
  return names.length > max ? `${listed} and ${names.length - max} more` : listed;
};
