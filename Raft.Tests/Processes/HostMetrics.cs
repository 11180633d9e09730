using System.Globalization;

namespace Raft.Tests.Processes;

/// <summary>A single scrape of a host's <c>/metrics</c>.</summary>
internal sealed class HostMetrics
{
    private readonly List<(string Name, string Labels, double Value)> _series = [];

    private HostMetrics(string text)
    {
        foreach (var line in text.Split('\n').Where(static line => line.Length > 0 && line[0] != '#'))
        {
            var (labels, value) = (line.IndexOf('{', StringComparison.Ordinal), line.IndexOf("} ", StringComparison.Ordinal));
            _series.Add((line[..labels], line[labels..value], double.Parse(line[(value + 2)..].Split(' ')[0], Culture)));
        }
    }

    private static CultureInfo Culture => CultureInfo.InvariantCulture;

    public static async Task<HostMetrics> ScrapeAsync(HostProcess host)
    {
        var response = await host.Client.GetPathAsync("/metrics");
        return response.Status == 200
            ? new HostMetrics(response.Text)
            : throw new HttpRequestException($"failed to scrape the metrics of {host.Id}: {response.Text}");
    }

    /// <summary>Gets the value of a series that has only the server's labels, or of the series for the given peer.</summary>
    public double this[string name, HostProcess? peer = null] => _series.Single(series =>
        series.Name == name && (peer is null || series.Labels.Contains($"peer=\"{peer.Id}\"", StringComparison.Ordinal))).Value;

    /// <summary>
    /// Returns the upper bound of the histogram bucket that contains the 99th percentile of the values recorded since an
    /// earlier scrape.
    /// </summary>
    public double P99(string name, HostMetrics since)
    {
        var counts = Buckets(name)
            .Zip(since.Buckets(name), static (now, then) => (now.Bound, Count: now.Count - then.Count))
            .ToArray();
        return counts.First(bucket => bucket.Count >= 0.99 * counts[^1].Count).Bound;
    }

    private IEnumerable<(double Bound, double Count)> Buckets(string name)
    {
        foreach (var (_, labels, value) in _series.Where(series => series.Name == name + "_bucket"))
        {
            var bound = labels[(labels.IndexOf("le=\"", StringComparison.Ordinal) + 4)..].Split('"')[0];
            yield return (bound == "+Inf" ? double.PositiveInfinity : double.Parse(bound, Culture), value);
        }
    }
}
