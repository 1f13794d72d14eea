// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { type ChannelCredentials, credentials } from '@grpc/grpc-js';
import { getStringFromEnv } from '@opentelemetry/core';

const fileOf = (setting: string): Buffer | null => {
  const path =
    getStringFromEnv(`OTEL_EXPORTER_OTLP_TRACES_${setting}`) ??
    getStringFromEnv(`OTEL_EXPORTER_OTLP_${setting}`);
  try {
    return path === undefined ? null : readFileSync(path);
  } catch {
    // As in the exporter: the export then fails, and the operator goes on.
    return null;
  }
};

/**
 * Returns the exporter's credentials for TLS to an IP address; any other endpoint keeps the exporter's own. grpc-js
 * would send the address as the server name, which Node refuses, and the exporter takes no channel options.
 */
export const credentialsFor = (endpoint: string): { credentials?: ChannelCredentials } => {
  const { protocol, hostname } = new URL(endpoint);
  const address = hostname.replace(/^\[|\]$/g, '');
  if (protocol !== 'https:' || isIP(address) === 0) return {};
  const [ca, key, cert] = ['CERTIFICATE', 'CLIENT_KEY', 'CLIENT_CERTIFICATE'].map(fileOf);
  const secure = credentials.createSsl(ca, key, cert, {
    checkServerIdentity: (_, peer) => checkServerIdentity(address, peer),
  });
  const connector = secure._createSecureConnector.bind(secure);
  secure._createSecureConnector = (target, options, ...rest) =>
    connector(target, { ...options, 'grpc.ssl_target_name_override': 'address.invalid' }, ...rest);
  return { credentials: secure };
};
