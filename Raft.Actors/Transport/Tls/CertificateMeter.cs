using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Raft.Actors.Transport.Tls;

/// <summary>Publishes the remaining validity of this process's certificates as a metric.</summary>
internal static class CertificateMeter
{
    /// <summary>The name of the meter.</summary>
    public const string Name = "Remoting.Sockets";

    private static readonly Meter Meter = new(Name);
    private static readonly ConcurrentDictionary<LocalCertificate, bool> Certificates = new();

    static CertificateMeter() => Meter.CreateObservableGauge(
        "remoting.certificate.remaining",
        static () => DaysLeft is { } days ? [new Measurement<double>(days)] : Array.Empty<Measurement<double>>(),
        "d",
        "Days until this process's TLS certificate expires; negative if it has expired. It is the earliest expiry in the "
            + "certificate's chain.");

    /// <summary>The number of days until the first certificate expires; null if there are no certificates.</summary>
    public static double? DaysLeft =>
        Certificates.Keys.Select(static certificate => (double?)certificate.RemainingValidity.TotalDays).Min();

    public static void Add(LocalCertificate certificate) => Certificates[certificate] = true;

    public static void Remove(LocalCertificate certificate) => Certificates.TryRemove(certificate, out _);
}
