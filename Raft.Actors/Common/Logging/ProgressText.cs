using System.Globalization;

namespace Raft.Actors.Common.Logging;

/// <summary>Describes a transfer for an operator: <c>120 MiB, 23 %, 95.2 MiB/s, 4 s left</c>.</summary>
internal static class ProgressText
{
    private const double BytesPerMebibyte = 1 << 20;

    public static string Describe(SnapshotTransfer transfer) =>
        Describe(transfer.BytesSent, transfer.Bytes == 0 ? 0 : (double)transfer.BytesSent / transfer.Bytes, transfer.Elapsed);

    /// <param name="bytes">The bytes so far.</param>
    /// <param name="fraction">The completed share, from 0 to 1; 0 if it is unknown.</param>
    /// <param name="elapsed">The time since the transfer began.</param>
    public static string Describe(long bytes, double fraction, TimeSpan elapsed)
    {
        List<string> parts = [$"{bytes >> 20} MiB"];
        if (fraction > 0)
        {
            parts.Add($"{(int)(100 * fraction)} %");
        }

        if (bytes > 0 && elapsed > TimeSpan.Zero)
        {
            var rate = bytes / BytesPerMebibyte / elapsed.TotalSeconds;
            parts.Add(string.Create(CultureInfo.InvariantCulture, $"{rate:0.0} MiB/s"));
        }

        if (fraction is > 0 and < 1 && elapsed > TimeSpan.Zero)
        {
            var seconds = (long)Math.Ceiling(elapsed.TotalSeconds * (1 - fraction) / fraction);
            parts.Add(seconds < 120 ? $"{seconds} s left" : $"{seconds / 60} min left");
        }

        return string.Join(", ", parts);
    }
}
