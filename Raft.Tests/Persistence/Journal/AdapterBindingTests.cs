using Akka.Hosting;
using Akka.Persistence.Journal;
using Raft.Hosting;
using Raft.Persistence;

namespace Raft.Tests.Persistence.Journal;

/// <summary>Tests that no binding of event adapters stores events that an entity does not get back.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class AdapterBindingTests(EntityGroup group)
{
    [Theory]
    [InlineData("[both, tagger]", "beside a write adapter")]
    [InlineData("[tagger, reader, both]", "beside a write adapter")]
    [InlineData("halves", "is no IEventAdapter")]
    public async Task Binding_whose_adapter_would_never_read_is_refused(string binding, string reason)
    {
        await using var application = Start(binding);

        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftPersistence.Get(application.System));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_with_a_tagger_beside_a_reading_adapter_does_not_start()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddPersistence(static journal => journal
            .AddEventAdapter<Both>("both", [typeof(Typed)])
            .AddWriteEventAdapter<Tagger>("tagger", [typeof(Typed)])));
        builder.Services.AddAkka("application", static akka => akka.AddHocon(
            "akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend));
        using var host = builder.Build();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => host.StartAsync());

        Assert.Contains("beside a write adapter", refusal.Message, StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Theory]
    [InlineData("tagger", null)]
    [InlineData("[tagger, reader]", null)]
    [InlineData("both", "both")]
    [InlineData("both", "reader")]
    public async Task Binding_that_reads_recovers_its_events(string binding, string? ofStoredType)
    {
        await using var application = Start(binding, ofStoredType);
        var id = Application.NewId();

        await (await application.StartAsync(id)).WriteAsync(new Typed("one"));

        Assert.Equal([new Typed("one")], await application.RecoverAsync(id));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("tagger")]
    public async Task Event_is_rejected_if_no_adapter_reads_its_stored_type(string? ofStoredType)
    {
        await using var application = Start("both", ofStoredType);

        var rejected = await (await application.StartAsync(Application.NewId())).ExpectRejectedWriteAsync(new Typed("one"));

        Assert.Contains("Bind the adapter to both types", rejected.Cause.Message, StringComparison.Ordinal);
    }

    private static string NameOf<T>() => $"\"{typeof(T).FullName}, Raft.Tests\"";

    private Application Start(string binding, string? ofStoredType = null) => new(group[0], $$"""
        akka.persistence.journal.raft {
          event-adapters {
            both = {{NameOf<Both>()}}, tagger = {{NameOf<Tagger>()}}
            reader = {{NameOf<Reader>()}}, halves = {{NameOf<Halves>()}}
          }
          event-adapter-bindings {
            {{NameOf<Typed>()}} = {{binding}}
            {{(ofStoredType is null ? null : $"{NameOf<Named>()} = {ofStoredType}")}}
          }
        }
        """);

    private class Reader : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) =>
            EventSequence.Single(evt is Named named ? new Typed(named.Text) : evt);
    }

    private class Halves : Reader, IWriteEventAdapter
    {
        public string Manifest(object evt) => string.Empty;

        public object ToJournal(object evt) => new Named(((Typed)evt).Text);
    }

    private sealed class Both : Halves, IEventAdapter;

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => string.Empty;

        public object ToJournal(object evt) => new Tagged(evt, ["tag"]);
    }
}
