import { choices } from '../../parts/manage';
import { privilegeText, t } from './texts';

/** "Create volumes · See storages · 3 for Proxmox VE only" */
export function tellPrivileges(names: string[]): string {
  const ours = names.filter(privilegeText.has).map((name) => privilegeText(name));
  const n = names.length - ours.length;
  return [...ours, ...(n > 0 ? [t('foreignPrivileges', { n })] : [])].join(' · ');
}

/** With their names, by which a refusal and the manual call them. */
export const privilegeOptions = (names: string[]) =>
  choices([...new Set([...names.filter(privilegeText.has), ...names])], (name) =>
    privilegeText.has(name) ? `${privilegeText(name)} (${name})` : name,
  );
