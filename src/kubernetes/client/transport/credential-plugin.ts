// SPDX-License-Identifier: Apache-2.0
/** Runs the credential plugin of a kubeconfig. Source: client-go plugin/pkg/client/auth/exec/exec.go. */
import { spawn } from 'node:child_process';
import { isatty } from 'node:tty';
import { parse } from 'yaml';
import { type Fields, isRecord } from '../../../base/domain/runtime/json.ts';
import type { Login } from './credentials.ts';
import type { Environment } from './proxy-variables.ts';

/** A device code is valid for about this long. A plugin that hangs must not block every later login. */
const MAX_RUN_MS = 900_000;
const MAX_OUTPUT_BYTES = 2 ** 20;

/** `users[].user.exec`. */
export interface Plugin {
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Empty: any. */
  readonly apiVersion: string;
  readonly interactiveMode: string;
  readonly installHint: string;
  /** The cluster information, if the plugin sets `provideClusterInfo`. */
  readonly cluster: Fields | undefined;
}

/** The process in which a plugin runs. */
export interface PluginHost {
  readonly environment?: Environment | undefined;
  /** The plugin gets neither the terminal nor standard error, as while a shell completes a word. */
  readonly isSilent?: boolean | undefined;
  /** Standard input carries a protocol, or other plugins run at the same time and could read this one's password. */
  readonly hasNoInput?: boolean | undefined;
  /** Ends the plugin. */
  readonly signal?: AbortSignal | undefined;
}

const outputOf = (plugin: Plugin, host: PluginHost): Promise<string> => {
  const { command, apiVersion, interactiveMode, cluster, installHint } = plugin;
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const fail = (what: string): void =>
    reject(new Error(`the credential plugin ${command} ${what}`));
  const interactive =
    interactiveMode !== 'Never' && !host.isSilent && !host.hasNoInput && isatty(0);
  if (interactiveMode === 'Always' && !interactive) {
    const why = host.hasNoInput
      ? 'this command cannot give it standard input'
      : 'standard input is not a terminal';
    fail(`has interactiveMode Always, but ${why}`);
    return promise;
  }
  const info = JSON.stringify({
    kind: 'ExecCredential',
    apiVersion,
    spec: { interactive, cluster },
  });
  const child = spawn(command, plugin.args, {
    env: { ...host.environment, ...plugin.env, KUBERNETES_EXEC_INFO: info },
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', host.isSilent ? 'ignore' : 'inherit'],
    signal: AbortSignal.any([
      AbortSignal.timeout(MAX_RUN_MS),
      ...(host.signal ? [host.signal] : []),
    ]),
  });
  const chunks: Buffer[] = [];
  let bytes = 0;
  child.stdout.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes <= MAX_OUTPUT_BYTES) chunks.push(chunk);
  });
  child.on('error', ({ code }: NodeJS.ErrnoException) => {
    // A process that the plugin has started may keep the pipe open, and with it this program.
    child.stdout.destroy();
    if (code === 'ENOENT') fail(['was not found', installHint.trim()].filter(Boolean).join('; '));
    else fail(code === 'ABORT_ERR' ? 'did not finish' : `cannot be started: ${code}`);
  });
  child.on('close', (code, signal) => {
    if (code === 0) resolve(Buffer.concat(chunks).toString());
    else fail(code === null ? `was ended by ${signal}` : `failed with exit code ${code}`);
  });
  return promise;
};

/** kubectl also takes YAML. */
const parsed = (output: string): Fields => {
  try {
    return Object(parse(output, { logLevel: 'error' }));
  } catch {
    return {};
  }
};

/** @throws Error that never quotes what the plugin printed: it may be a credential */
export const pluginLogin = async (plugin: Plugin, host: PluginHost): Promise<Login> => {
  const unusable = (what: string) => new Error(`the credential plugin ${plugin.command} ${what}`);
  const { apiVersion = plugin.apiVersion, status } = parsed(await outputOf(plugin, host));
  if (!isRecord(status)) throw unusable('printed no ExecCredential');
  if (plugin.apiVersion !== '' && apiVersion !== plugin.apiVersion) {
    throw unusable(`did not answer in ${plugin.apiVersion}, the apiVersion of the kubeconfig`);
  }
  const [token, cert, key, expiry] = [
    status['token'],
    status['clientCertificateData'],
    status['clientKeyData'],
    status['expirationTimestamp'],
  ].map((value) => (typeof value === 'string' && value !== '' ? value : undefined));
  if (!cert !== !key) throw unusable('returned a certificate or a key, but not both');
  if (!token && !cert) throw unusable('returned neither a token nor a certificate');
  const validUntilMs = expiry === undefined ? Number.POSITIVE_INFINITY : Date.parse(expiry);
  if (Number.isNaN(validUntilMs)) throw unusable('returned an expirationTimestamp that is no time');
  return {
    validUntilMs,
    tls: cert && key ? { cert, key } : {},
    headers: token ? { authorization: `Bearer ${token.trim()}` } : {},
  };
};
