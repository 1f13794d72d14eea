// SPDX-License-Identifier: Apache-2.0
/** Repository URLs as Flux and Argo CD accept them: HTTP, SSH, and the short form `git@host:owner/name.git`. */

const parse = (text: string): URL | null =>
  URL.parse(text.includes('://') ? text : text.replace(/^([^/:]+):\/?/, 'ssh://$1/'));

/** Returns the URL without what may be a credential; empty if it is not a URL. */
export const withoutCredentials = (text: string): string => {
  const url = parse(text);
  if (url === null) return '';
  const user = url.protocol === 'ssh:' && url.username === 'git' ? 'git@' : '';
  return `${url.protocol}//${user}${url.host}${url.pathname}`;
};

/** Returns the path of a repository on its host, such as `shop/deploy`. */
export const projectOf = (text: string): string =>
  (parse(text)?.pathname ?? '').replace(/^\/+/, '').replace(/(\.git)?\/*$/, '');

/** Returns a text that is equal for all URLs of one repository. The port is left out: SSH has another. */
export const repositoryKey = (text: string): string =>
  `${parse(text)?.hostname}/${projectOf(text)}`.toLowerCase();
