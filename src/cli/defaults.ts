// SPDX-License-Identifier: Apache-2.0
// The defaults that the help shows.

/** Where the chart installs the operator. */
export const DEFAULT_PLACE = 'homeostat-system';
/** Name of the operator's Deployment, Lease and account, unless somebody says something else. */
export const DEFAULT_NAME = 'homeostat';
/** How far `why` looks back. */
export const DEFAULT_SINCE = '24h';
/** How long `gate` waits. */
export const DEFAULT_TIMEOUT = '10m';
