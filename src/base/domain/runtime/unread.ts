// SPDX-License-Identifier: Apache-2.0

/**
 * Names members of a JSON value that nobody reads: `true` is the whole member, an object names what nobody reads
 * further down. In a list it is said of each item.
 */
export interface Unread {
  readonly [name: string]: true | Unread;
}
