import { casesOf, isQuickScalerCase, testPureCases } from './suite.ts';

testPureCases(casesOf('scaler').filter((one) => !isQuickScalerCase(one)));
