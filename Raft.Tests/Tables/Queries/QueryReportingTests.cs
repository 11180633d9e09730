using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests that failing and expensive queries are named.</summary>
public sealed class QueryReportingTests
{
    private readonly ScriptedGroup _group = new(1, static () => new Scripted<Table<int, int>>());

    [Fact]
    public void Failed_query_is_logged_once_with_its_type_and_stack_trace()
    {
        for (var i = 0; i < 3; i++)
        {
            Assert.IsType<StateMachineFailed>(_group.TryRead<object>(static _ => throw new FormatException("a bug")));
        }

        var entry = Assert.Single(_group.Log, static entry => entry.Cause is FormatException);
        Assert.Contains(nameof(ReadScript), $"{entry.Message}", StringComparison.Ordinal);
        Assert.Contains(nameof(QueryReportingTests), entry.Cause.StackTrace, StringComparison.Ordinal);
    }

    [Fact]
    public void Type_without_a_handler_is_not_recorded()
    {
        _group.Advance(seconds: 5);
        Assert.IsType<StateMachineFailed>(_group.Ask(new Read(new RunScript(0))));

        Assert.DoesNotContain(Summarize(), static one => one.Type.EndsWith(nameof(RunScript), StringComparison.Ordinal));
    }

    [Fact]
    public void Summary_has_the_runs_and_rows_of_each_type()
    {
        _group.Do<Scripted<Table<int, int>>>(static one => Enumerable.Range(0, 100).ToList().ForEach(key => one.Data[key] = 1));
        Assert.Equal(100, _group.Get(static (Scripted<Table<int, int>> one) => one.Data.Values.Sum()));

        var requests = Summarize();
        var query = Assert.Single(requests, static one => one.Type.EndsWith(nameof(ReadScript), StringComparison.Ordinal));
        Assert.Equal((1, 0, 100), (query.Count, query.Failures, query.Rows));
    }

    private List<RequestSummary> Summarize()
    {
        var read = Assert.IsType<ReadResult>(_group.Ask(new Read(DataFormat.WriteQuery(new(DataSubject.Summary)))));
        return DataFormat.Read<DataSummary>(read.Result).Requests;
    }
}
