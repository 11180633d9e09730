using System.Diagnostics.Metrics;

namespace Raft.Tests.Actors.Common.Telemetry;

/// <summary>One measurement from the library's meter.</summary>
internal sealed record Measured(string Name, double Value, IReadOnlyDictionary<string, string> Tags)
{
    public override string ToString() =>
        $"{Name}{{{string.Join(',', Tags.Select(static tag => $"{tag.Key}={tag.Value}"))}}} {Value}";
}

/// <summary>
/// Records measurements from the library's meter. The meter is shared by all tests in the process, so only measurements that
/// match a filter are kept.
/// </summary>
internal sealed class MetricsRecorder : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly List<Measured> _measured = [];
    private readonly List<Instrument> _instruments = [];
    private readonly Predicate<Measured> _filter;

    public MetricsRecorder(Predicate<Measured> filter)
    {
        _filter = filter;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == RaftTelemetry.MeterName)
            {
                _instruments.Add(instrument);
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.Start();
    }

    /// <summary>The instruments, sorted by name.</summary>
    public IReadOnlyList<Instrument> Instruments =>
        [.. _instruments.OrderBy(static instrument => instrument.Name, StringComparer.Ordinal)];

    /// <summary>The counter and histogram measurements recorded so far.</summary>
    public IReadOnlyList<Measured> All
    {
        get
        {
            lock (_measured)
            {
                return [.. _measured];
            }
        }
    }

    /// <summary>Returns the current values of the gauges.</summary>
    public IReadOnlyList<Measured> ReadGauges()
    {
        lock (_measured)
        {
            var before = _measured.Count;
            _listener.RecordObservableInstruments();
            var gauges = _measured.Skip(before).ToArray();
            _measured.RemoveRange(before, gauges.Length);
            return gauges;
        }
    }

    public void Dispose() => _listener.Dispose();

    private void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var names = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, tag) in tags)
        {
            names.Add(name, (string)tag!);
        }

        var measured = new Measured(instrument.Name, value, names);
        if (_filter(measured))
        {
            lock (_measured)
            {
                _measured.Add(measured);
            }
        }
    }
}
