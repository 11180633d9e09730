using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>For how long the certificates that this process shows are still valid.</summary>
internal static class CertificateMeter
{
    /// <summary>The name of the meter.</summary>
    public const string Name = "Remoting.Sockets";

    private static readonly Meter Meter = new(Name);
    private static readonly ConcurrentDictionary<OwnCertificate, bool> Shown = new();

    static CertificateMeter() => Meter.CreateObservableGauge(
        "remoting.certificate.remaining",
        static () => DaysLeft is { } days ? [new Measurement<double>(days)] : Array.Empty<Measurement<double>>(),
        "d",
        "Days until the certificate ends that this process shows; below 0: it has ended. Of several, the first to end.");

    /// <summary>Days until the first of them ends; null: there is none.</summary>
    public static double? DaysLeft => Shown.Keys.Select(static own => (double?)own.Left.TotalDays).Min();

    public static void Add(OwnCertificate own) => Shown[own] = true;

    public static void Remove(OwnCertificate own) => Shown.TryRemove(own, out _);
}
