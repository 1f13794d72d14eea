// SPDX-License-Identifier: Apache-2.0
/** The pages around a login. They have no script, and work when nothing else does. */
import { loginHref } from '../model/login.ts';

export const LOGIN_STYLE_PATH = '/auth/page.css';

export const LOGIN_STYLE = `:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; background: light-dark(#f5f6f8, #11151c); color: light-dark(#1a202b, #e6e9ef); }
body { margin: 0; }
main { max-width: 32rem; margin: 10vh auto 0; padding: 0 20px 32px; overflow-wrap: anywhere; }
header { display: flex; align-items: center; gap: 8px; font-weight: 600; }
h1 { margin: 24px 0 8px; font-size: 1.375rem; line-height: 1.3; }
a { display: inline-block; margin: 8px 4px 0 0; padding: 10px 20px; border-radius: 6px; background: #2457d6; color: #fff; font-weight: 500; text-decoration: none; }
`;

const escaped = (text: string): string =>
  text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);

interface Notice extends Readonly<Record<'reason' | 'title' | 'message', string>> {
  readonly blamesAccount?: boolean;
  readonly isLoggedIn?: boolean;
}

const link = (href: string, text: string): string => `<a href="${escaped(href)}">${text}</a>`;

/** @param next the fragment to which its link leads after a new login */
export const loginPage = (
  { reason, title, message, blamesAccount, isLoggedIn }: Notice,
  next: string,
): string => `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(title)} · Homeostat</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="${LOGIN_STYLE_PATH}">
</head>
<body>
<main data-reason="${escaped(reason)}">
<header><img src="/icon.svg" alt="" width="24" height="24">Homeostat</header>
<h1>${escaped(title)}</h1>
<p>${escaped(message)}</p>
${isLoggedIn ? link(`/${next}`, 'Continue') : link(loginHref(next), 'Log in again')}
${blamesAccount ? link(`${loginHref(next || '#/')}&account=other`, 'Use another account') : ''}
</main>
</body>
</html>
`;
