<?xml version="1.0" encoding="utf-8"?>
<!-- https://learn.microsoft.com/dotnet/fundamentals/package-validation/diagnostic-ids -->
<Suppressions xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:xsd="http://www.w3.org/2001/XMLSchema">
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:RaftBackupExtensions</Target>
    <Left>lib/net10.0/Raft.Hosting.dll</Left>
    <Right>lib/net10.0/Raft.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:RaftDictionaryExtensions</Target>
    <Left>lib/net10.0/Raft.Hosting.dll</Left>
    <Right>lib/net10.0/Raft.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:RaftLockExtensions</Target>
    <Left>lib/net10.0/Raft.Hosting.dll</Left>
    <Right>lib/net10.0/Raft.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
</Suppressions>