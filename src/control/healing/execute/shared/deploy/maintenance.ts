// SPDX-License-Identifier: Apache-2.0
/** A maintenance mode fails requests on purpose, often so that nothing writes while data is moved. Pure. */

const SWITCH = /(^|[._/-])maintenance([._-]?(mode|page|enabled?|active|on))*$/i;

/** Takes the name of a variable, key or flag, or a path that ends with one. */
export const isMaintenanceSwitch = (name: string): boolean =>
  SWITCH.test(name.replace(/^-D|(?<=[a-z])(?=M)/g, '_'));
