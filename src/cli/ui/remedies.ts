// SPDX-License-Identifier: Apache-2.0
/** Explains a failed request to the API server, with the command that helps. */

import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { shellQuoted } from '../../base/domain/text/shell-quote.ts';
import type { Missing } from '../../console/model/parts.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { ResourceType } from '../../kubernetes/client/resource.ts';

/** What commands are made of. */
export interface Caller {
  readonly program: string;
  readonly server: string;
  /** In the shared console: the user has a browser, and did not start this process. */
  readonly isShared?: boolean | undefined;
}

/** A list would take more memory than the shared console gives a user. */
export class TooManyObjects extends Error {}

const sentence = (text: string): string => text.replace(/\.?\s*$/, '.');

/** The commands with which an administrator grants one permission. @param namespace empty: in all */
export const grantCommand = (
  { verbs, type, namespace }: { verbs: string; type: ResourceType; namespace: string },
  user: string,
): string => {
  const resource = [type.resource, type.group].filter(Boolean).join('.');
  const name = `homeostat-${verbs.split(',')[0]}-${type.resource.replace('/', '-')}`;
  const [role, where] = namespace === '' ? ['clusterrole', ''] : ['role', ` -n ${namespace}`];
  return `kubectl create ${role} ${name}${where} --verb=${verbs} --resource=${resource} && kubectl create ${role}binding ${name}${where} --${role}=${name} --user=${shellQuoted(user)}`;
};

/** The command with which an administrator binds a ClusterRole of the chart. @param namespace empty: in all */
export const bindCommand = (role: string, namespace: string, user: string): string => {
  const [kind, where] =
    namespace === '' ? ['clusterrolebinding', ''] : ['rolebinding', ` -n ${namespace}`];
  return `kubectl create ${kind} ${hashName('homeostat', [role, user])}${where} --clusterrole=${shellQuoted(role)} --user=${shellQuoted(user)}`;
};

/** Why a request of the shared console had no result, unless the API server has said why. */
const explainInBrowser = ({ code, reason }: ApiError, what: string): Missing => {
  if (code === 401) {
    const message =
      'The API server does not accept your login. Log out and log in again; if that does not help, tell the administrator of the console.';
    return { what, reason: 'Unauthenticated', message, command: null };
  }
  const message = `The console gets no usable response from the API server (${reason}). Try again in a moment.`;
  return { what, reason: 'Unreachable', message, command: null };
};

/**
 * Explains why something could not be read.
 * @param grant the command for a missing permission
 * @throws the error, if it is not one of the API server
 */
export const explainFailure = (
  error: unknown,
  what: string,
  { program, server, isShared }: Caller,
  grant = 'kubectl auth can-i --list',
): Missing => {
  if (error instanceof TooManyObjects) {
    const message = `There are more ${what} than the console can hold for you now. Choose one namespace, or try again in a minute.`;
    return { what, reason: 'NotRecorded', message, command: null };
  }
  if (!(error instanceof ApiError)) throw error;
  if (isShared && error.code !== 403 && error.code !== 404) return explainInBrowser(error, what);
  if (error.code === 401) {
    const message =
      'The API server does not accept your credentials, which may have expired. Log in again.';
    return { what, reason: 'Unauthenticated', message, command: 'kubectl auth whoami' };
  }
  if (error.reason === 'LoginFailed') {
    const message = `There are ${sentence(error.message)} The terminal that runs \`${program}\` shows any login prompt.`;
    return { what, reason: 'Unauthenticated', message, command: 'kubectl auth whoami' };
  }
  if (error.code === 403) {
    const message = `You lack a permission: ${sentence(error.message)} An administrator can grant it.`;
    return { what, reason: 'Forbidden', message, command: grant };
  }
  if (error.code === 404) {
    const message = `The cluster has no ${what}: Homeostat is not installed, or is an earlier version.`;
    return { what, reason: 'NotInstalled', message, command: `${program} doctor` };
  }
  const message = `The request to the API server ${server} failed: ${sentence(error.message)}`;
  return { what, reason: 'Unreachable', message, command: 'kubectl cluster-info' };
};
