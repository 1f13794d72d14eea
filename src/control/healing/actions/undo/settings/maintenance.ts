// SPDX-License-Identifier: Apache-2.0
/**
 * Recognizes the switch of a maintenance mode, which fails requests on purpose, often so that nothing writes while data
 * is moved.
 */

/**
 * Matches a name that ends like `maintenance`, `MAINTENANCE_MODE` or `maintenance.page.enabled`, but not
 * `maintenance_window`.
 */
const SWITCH = /(^|[._/-])maintenance([._-]?(mode|page|enabled?|active|on))*$/i;

/** Takes the name of a variable, key or flag, or a path that ends with one. */
export const isMaintenanceSwitch = (name: string): boolean =>
  // A separator is put where Java's `-D` or camelCase hides the start of a word.
  SWITCH.test(name.replace(/^-D|(?<=[a-z])(?=M)/g, '_'));
