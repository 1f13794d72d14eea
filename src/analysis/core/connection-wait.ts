// SPDX-License-Identifier: Apache-2.0
/** The names of spans in which a client waits for a connection, as each reader knows them. */
export const CONNECTION_WAIT = {
  inDiagnosis: /(?:connect|getConnection|acquire)$/i,
  inConcurrency: /(?:pool\.(?:connect|acquire)|\.getConnection|^connect)$/i,
  inSlowQuery: /^\S*(?:connect|connection|acquire)$/i,
} as const;
