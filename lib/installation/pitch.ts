/** What Berth is for. The README and the description in `package.json` begin with the same sentence. */
export const PITCH =
  'Berth lets the nodes of an EKS cluster sleep at night and at weekends, so that you do not pay for idle machines.';
