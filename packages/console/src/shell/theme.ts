/**
 * Saves and restores the console's colour theme in `localStorage`. The theme is light or dark, or follows the setting
 * of the operating system.
 */
export type Theme = 'system' | 'light' | 'dark';

export const themes: readonly Theme[] = ['system', 'light', 'dark'];
const KEY = 'odradek.console.theme';

export const readTheme = (): Theme => {
  try {
    const stored = localStorage.getItem(KEY);
    return themes.find((theme) => theme === stored) ?? 'system';
  } catch {
    return 'system';
  }
};

export const storeTheme = (theme: Theme): void => {
  try {
    localStorage.setItem(KEY, theme);
  } catch {
    // The page may have no access to storage. Then the choice is lost when the page is closed.
  }
};
