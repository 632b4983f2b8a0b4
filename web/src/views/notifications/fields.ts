import { choices, commentField, enabledField, type Field, m, nameField } from '../../parts/manage';
import { t } from './texts';

const onlyFor = (wanted: string, fields: Field[]): Field[] =>
  fields.map((field) => ({ ...field, when: ({ type }) => type === wanted }));

export const targetFields = (secretHelp?: string): Field[] => [
  {
    name: 'type',
    label: m('type'),
    isHalf: true,
    options: choices(['smtp', 'webhook', 'script'], t),
    isKey: true,
  },
  { ...nameField('name'), isHalf: true },
  ...onlyFor('smtp', [
    { name: 'mailto', label: t('mailto'), help: m('withCommas'), isRequired: true },
    { name: 'from-address', label: t('sender'), isRequired: true },
    { name: 'server', label: m('server'), isHalf: true, isRequired: true },
    {
      name: 'mode',
      label: m('encryption'),
      isHalf: true,
      options: [
        { value: 'tls', label: 'TLS' },
        { value: 'starttls', label: 'STARTTLS' },
        { value: 'insecure', label: m('unencrypted') },
      ],
    },
    { name: 'username', label: m('login'), isHalf: true },
    { name: 'password', label: m('password'), isHalf: true, kind: 'password', help: secretHelp },
    { name: 'port', label: m('port'), kind: 'number', isAdvanced: true },
  ]),
  ...onlyFor('webhook', [
    { name: 'url', label: 'URL', isRequired: true },
    { name: 'authorization', label: t('authorization'), kind: 'password', help: secretHelp },
  ]),
  ...onlyFor('script', [{ name: 'path', label: t('program'), help: t('programHelp'), isRequired: true }]),
  { name: 'severity', label: t('severity'), options: choices(['warning', 'error'], t) },
  enabledField('disable'),
  { name: 'ca-file', label: t('authorities'), isAdvanced: true, when: ({ type }) => type !== 'script' },
  { ...commentField(), isAdvanced: true },
];

export const settingsFields = (): Field[] => [
  ...(['full', 'delay', 'repeat', 'interval'] as const).map((name): Field => ({
    name,
    label: t(name),
    kind: 'number',
  })),
  { name: 'metrics-from', label: t('metricsFrom'), help: m('withCommas'), isAdvanced: true },
];
