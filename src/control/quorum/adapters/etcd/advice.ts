// SPDX-License-Identifier: Apache-2.0
import type { Answer } from '../../../../base/domain/evidence/quorum.ts';

const CREDENTIALS = "the Secret of the chart's `quorum.existingSecret`";

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/user name is empty$/, `put a username and a password into ${CREDENTIALS}`],
  [/authentication (failed|is not enabled)/, `correct or remove the login in ${CREDENTIALS}`],
  [/permission denied$/, 'give the user the role `root`'],
  [/^CommonName of client /, 'use a login, and a client certificate without a common name'],
  [/status 404$/, '`quorum.port` must be the client port, with `--enable-grpc-gateway`'],
  [
    /(status 400|socket hang up|ECONNRESET)$/,
    'if the member requires TLS, set `quorum.serverName`',
  ],
  [/certificate required|bad certificate/, `put a client certificate into ${CREDENTIALS}`],
];

/** Adds advice to a failure that is caused by the configuration of etcd or of the operator. */
export const withAdvice = <T>(answer: Answer<T>): Answer<T> => {
  if (answer.kind !== 'failed') return answer;
  const [, advice] = ADVICE.find(([words]) => words.test(answer.reason)) ?? [];
  return advice === undefined ? answer : { ...answer, reason: `${answer.reason}: ${advice}` };
};
