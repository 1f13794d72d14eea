// SPDX-License-Identifier: Apache-2.0

/**
 * Lists the properties of a JSON value that no code reads, so that they can be dropped. `true` marks a whole property,
 * and a nested object marks parts of it. For an array, the entry applies to each item.
 */
export interface Unread {
  readonly [name: string]: true | Unread;
}
