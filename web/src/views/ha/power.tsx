// Power agents, which the API calls fence devices.
import { path, request } from '../../api';
import type { Schema } from '../../api/types';
import type { Action } from '../../parts/actions';
import { type Field, formAction, m, type FormSpec } from '../../parts/manage';
import { StateText } from '../../parts/state';
import { t } from './texts';

export type Device = Schema<'FenceDevice'>;

const AGENTS = ['fence_ipmilan', 'fence_redfish', 'fence_idrac', 'fence_ilo5', 'fence_apc_snmp'];

const fields = (secretHelp?: string): Field[] => [
  { name: 'agent', label: t('agent'), suggestions: AGENTS, help: t('agentHelp'), isRequired: true },
  { name: 'ip', label: m('address'), help: t('rightDevice') },
  { name: 'username', label: m('login'), isHalf: true },
  { name: 'password', label: m('password'), isHalf: true, kind: 'password', help: secretHelp },
  { name: 'plug', label: t('plug') },
  { name: 'lanplus', label: 'IPMI 2.0', kind: 'flag', when: ({ agent }) => agent === 'fence_ipmilan' },
  {
    name: 'community',
    label: t('community'),
    kind: 'password',
    help: secretHelp,
    when: ({ agent = '' }) => agent.includes('snmp'),
  },
  {
    name: 'ssl-insecure',
    label: t('anyCertificate'),
    kind: 'flag',
    when: ({ agent }) => agent === 'fence_redfish',
  },
  {
    name: 'cipher',
    label: t('cipher'),
    kind: 'number',
    isAdvanced: true,
    when: ({ lanplus }) => lanplus === '1',
  },
  { name: 'ipport', label: m('port'), kind: 'number', isAdvanced: true },
];

export const testForm = (node: string): FormSpec => ({
  title: t('testAgent'),
  intro: t('testHelp', { node }),
  command: ['fence-device', 'test', node],
  run: () => request('POST', path`/cluster/ha/fence-devices/${node}/test`),
  tell: ({ power }: Schema<'PowerState'>) => (
    <StateText state={power === 'on' ? 'ok' : 'warning'}>{t(power, { node })}</StateText>
  ),
});

export function powerActions(node: string, device: Device | undefined, obstacle?: string): Action[] {
  const route = path`/cluster/ha/fence-devices/${node}`;
  const intro = t('agentIntro', { node });
  if (!device)
    return [
      formAction(obstacle, {
        title: t('addAgent'),
        intro,
        fields: fields(),
        command: ['fence-device', 'add', node],
        run: (params) => request('POST', '/cluster/ha/fence-devices', { ...params, member: node }),
      }),
    ];
  return [
    formAction(obstacle, testForm(node)),
    formAction(obstacle, {
      title: t('editAgent'),
      intro,
      fields: fields(m('secretStays')),
      current: device,
      deletes: true,
      command: ['fence-device', 'set', node],
      run: (params) => request('PUT', route, params),
    }),
    formAction(obstacle, {
      title: t('removeAgent'),
      intro,
      danger: true,
      command: ['fence-device', 'remove', node],
      run: () => request('DELETE', route),
    }),
  ];
}
