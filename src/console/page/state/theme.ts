// SPDX-License-Identifier: Apache-2.0
import { createContext } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { readStored, writeStored } from './storage.ts';

/** A color scheme. */
export type Theme = 'light' | 'dark';

/** A canvas cannot follow the style sheet by itself: it is drawn again when this changes. */
export const ThemeContext = createContext<Theme>('light');

const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

const systemTheme = (): Theme => (systemIsDark.matches ? 'dark' : 'light');

const applyTheme = (): Theme => {
  const chosen = readStored('theme');
  const theme = chosen === 'light' || chosen === 'dark' ? chosen : systemTheme();
  document.documentElement.dataset['theme'] = theme;
  return theme;
};

/** Returns the theme and a switch. It follows the system until the user picks the other one. */
export const useTheme = (): readonly [Theme, () => void] => {
  const [theme, setTheme] = useState(applyTheme);
  useEffect(() => {
    const follow = () => setTheme(applyTheme());
    systemIsDark.addEventListener('change', follow);
    return () => systemIsDark.removeEventListener('change', follow);
  }, []);
  const toggle = () => {
    const next = theme === 'dark' ? 'light' : 'dark';
    writeStored('theme', next === systemTheme() ? '' : next);
    setTheme(applyTheme());
  };
  return [theme, toggle];
};
