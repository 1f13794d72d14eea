// SPDX-License-Identifier: Apache-2.0

/** Old names of database products, and the new ones. */
export const DATABASE_SYSTEMS: Readonly<Record<string, string>> = {
  mssql: 'microsoft.sql_server',
  oracle: 'oracle.db',
  db2: 'ibm.db2',
  hanadb: 'sap.hana',
  dynamodb: 'aws.dynamodb',
  cosmosdb: 'azure.cosmosdb',
  spanner: 'gcp.spanner',
  redshift: 'aws.redshift',
  h2: 'h2database',
};
