using System.Text;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;
using Raft.Tests.Tables.Transactions;
using Parcels = Raft.Tests.Tables.Transactions.Scripted<Raft.Table<int, Raft.Tests.Tables.Queries.ProjectionTests.Parcel>>;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests reading rows as a smaller record. ProjectionTrial does that for generated releases.</summary>
public sealed class ProjectionTests
{
    private readonly ScriptedGroup _group = new(1, static () => new Parcels());

    [Fact]
    public void Query_decodes_only_the_properties_of_the_record()
    {
        _group.Do(static (Parcels parcels) => parcels.Data[1] = new Parcel(new Label(7, "{"), "a", Weight: 3, []));
        Label.Created = 0;

        var page = _group.Get(static (Parcels parcels) => parcels.Data.As<Weighed>().From(1).Page(cursor: null, limit: 5));

        Assert.Equal([new(1, new Weighed(3))], page.Rows);
        Assert.Equal(0, Label.Created);
    }

    [Fact]
    public void Command_sees_its_changes_in_place_and_its_new_rows()
    {
        _group.Do(static (Parcels parcels) => parcels.Data[1] = new Parcel(new Label(7, "a"), null, Weight: 3, []));

        _group.Do(static (Parcels parcels) =>
        {
            parcels.Data[1].Weight = 4;
            parcels.Data[2] = new Parcel(new Label(7, "a"), null, Weight: 5, []);
            var total = parcels.Data.As<Weighed>().AggregateInParallel(
                static part => part.Values.Sum(static one => one.Weight), static (a, b) => a + b);
            Assert.Equal(9, total);
        });
    }

    [Fact]
    public void Computed_property_and_a_class_are_read_from_the_whole_row()
    {
        _group.Do(static (Parcels parcels) => parcels.Data[1] = new Parcel(new Label(7, "a"), null, Weight: 3, []));

        Assert.Equal(10, _group.Get(static (Parcels parcels) => parcels.Data.As<Total>().Values.Single().Gross));
    }

    [Fact]
    public void Record_that_does_not_fit_is_refused_even_without_rows()
    {
        AssertRefused<Misspelled>("'Wieght' is no public property of those rows; use some of these: ");
        AssertRefused<Widened>("'Weight' is a System.Int32, not a System.Int64");
        AssertRefused<NotNull>("'Note' may be null");
        AssertRefused<HalfSet>("its constructor does not take 'Note'");
        AssertRefused<NeverSet>("its constructor does not take 'Note'");
        AssertRefused<PrivatelySet>("its constructor does not take 'Note'");
        AssertRefused<object>("it does not have exactly one public constructor with parameters");

        static void AssertRefused<T>(string reason)
            where T : notnull => Assert.Contains(
                $"rows of Parcel cannot be read as {typeof(T).Name}, because {reason}",
                Assert.Throws<ArgumentException>(static () => new Table<int, Parcel>().As<T>()).Message);
    }

    [Fact]
    public void Record_that_would_hide_a_null_element_is_refused()
    {
        var table = new Table<int, Tagged>();

        Assert.Contains("'Tags' may be null, or hold a null", Assert.Throws<ArgumentException>(table.As<AllTags>).Message);
        Assert.Contains("'Marks' may be null, or hold a null", Assert.Throws<ArgumentException>(table.As<AllMarks>).Message);
        Assert.Empty(table.As<Tagged>().Values);
    }

    [Fact]
    public void Record_may_name_a_property_of_a_base_interface() =>
        Assert.Empty(new Table<int, ILabeled>().As<Weighed>().Values);

    [Fact]
    public void Row_that_the_release_would_alter_is_refused_as_in_a_plain_scan()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<int, Weighed>>());
        group.Do(static (Scripted<Table<int, Weighed>> old) => old.Data[1] = new Weighed(-1));
        group.Deploy(static () => new Scripted<Table<int, Clamped>>());
        group.Advance(seconds: 5);

        var response = group.TryRead(static (Scripted<Table<int, Clamped>> next) => _ = next.Data.As<Weighed>().Values.Single());

        Assert.Contains("changes the stored", Assert.IsAssignableFrom<RaftFailure>(response).Message);
    }

    [Theory]
    [InlineData("""{"Weight":3}""", 3)]
    [InlineData("""{"A":1,"B":"x,","Weight":3,"C":{"Weight":9}}""", 3)]
    [InlineData("""{"A":{"B":1,"Weight":9},"C":[[{"B":"]}","Weight":9}],2],"Weight":3}""", 3)]
    [InlineData("""{"A":"{\\","B":null,"x\",\"Weight":9,"C":{},"Weight":3}""", 3)]
    [InlineData("""{"A":{"B":1,"Weight":9}}""", null)]
    [InlineData("""{"A": {"B":1,"Weight":9},"Weight":3}""", null)]
    [InlineData("""{"A":1}""", null)]
    [InlineData("""{"Weight":3e1}""", null)]
    [InlineData("""{"Weight":"3"}""", null)]
    public void Json_gives_its_own_property_or_is_declined(string json, int? expected)
    {
        var read = DirectProjection.Compile<Weighed>(
            JsonContract.States.GetTypeInfo(typeof(Parcel)),
            typeof(Weighed).GetConstructors().Single(),
            [typeof(Parcel).GetProperty(nameof(Parcel.Weight))!])!;
        var reader = new DirectReader(Encoding.UTF8.GetBytes(json));

        Assert.Equal(expected, read(ref reader)?.Weight);
    }

    [Fact]
    public void Name_that_could_follow_a_string_is_not_searched_for() => Assert.Null(DirectProjection.Compile<Weighed>(
        JsonContract.States.GetTypeInfo(typeof(OddlyNamed)),
        typeof(Weighed).GetConstructors().Single(),
        [typeof(OddlyNamed).GetProperty(nameof(OddlyNamed.Weight))!]));

    /// <summary>A smaller record would read the first, and the whole row the last.</summary>
    [Fact]
    public void Operator_cannot_store_a_property_twice() =>
        Assert.NotNull(Record.Exception(static () => RowCodec.Of(typeof(Weighed)).ReadInput("""{"Weight":1,"Weight":2}"""u8)));

    internal sealed record Parcel(Label Label, string? Note, int Weight, Dictionary<string, int> Fees)
    {
        public int Weight { get; set; } = Weight;

        public int Gross => Weight + Label.Weight;
    }

    internal sealed record Label
    {
        public Label(int weight, string text)
        {
            Weight = weight;
            Text = text;
            Created++;
        }

        public static int Created { get; set; }

        public int Weight { get; }

        public string Text { get; }
    }

    internal sealed record Weighed(int Weight);

    internal sealed record Clamped(int Weight)
    {
        public int Weight { get; } = Math.Max(0, Weight);
    }

    internal sealed class Total(int gross)
    {
        public int Gross => gross;
    }

    internal sealed record OddlyNamed([property: JsonPropertyName(":")] int Weight);

    internal sealed record Misspelled(int Wieght);

    internal sealed record Widened(long Weight);

    internal sealed record NotNull(string Note);

    internal interface IWeighed
    {
        int Weight { get; }
    }

    internal interface ILabeled : IWeighed
    {
        string Text { get; }
    }

    internal sealed record Labeled(int Weight, string Text) : ILabeled;

    internal sealed record Tagged(List<string?> Tags, string?[] Marks);

    internal sealed record AllTags(List<string> Tags);

    internal sealed record AllMarks(string[] Marks);

    internal sealed record NeverSet(int Weight)
    {
        public string? Note { get; }
    }

    internal sealed record PrivatelySet(int Weight)
    {
        public string? Note { get; private set; }
    }

    internal sealed record HalfSet(int Weight)
    {
        public string? Note { get; init; }
    }
}
